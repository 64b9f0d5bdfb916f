using FlyMQ.Admin.Contracts;
using FlyMQ.Client.Brokers;

namespace FlyMQ.Mirroring.Source;

/// <summary>
/// Logs in by OAUTHBEARER (RFC 7628). All connections of one client share a token, and ask for the next after half of
/// its life. Any thread.
/// </summary>
/// <param name="extensions">Checked against RFC 7628.</param>
internal sealed class BearerLogin(
    TokenEndpoint endpoint,
    string clientId,
    IReadOnlyDictionary<string, string> extensions,
    TimeProvider time
) : ILogin
{
    /// <summary>After a failure at the endpoint, or a refusal of its token, it is left alone for so long.</summary>
    private static readonly TimeSpan Pause = TimeSpan.FromSeconds(5);

    private const string Separator = "\u0001";

    private readonly long _began = time.GetTimestamp();
    private readonly Lock _gate = new();
    private Task<Held>? _held;

    private TimeSpan Now => time.GetElapsedTime(_began);

    public async Task<long> RunAsync(BrokerConnection connection, CancellationToken cancellation)
    {
        var held = await HeldAsync().WaitAsync(cancellation).ConfigureAwait(false);
        var token = held.Token
            ?? throw (
                held.Failure is RefusedException refused
                    ? new RefusedException(refused.Refusal, refused.Message, refused)
                    : new IOException(held.Failure!.Message, held.Failure)
            );
        var exchange = new SaslExchange(connection, MirrorSasl.OAuthBearer, clientId);
        await exchange.BeginAsync(cancellation).ConfigureAwait(false);
        var pairs = string.Concat(extensions.Select(pair => $"{pair.Key}={pair.Value}{Separator}"));
        try
        {
            var (error, lifetimeMs) = await exchange
                .SendAsync($"n,,{Separator}auth=Bearer {token}{Separator}{pairs}{Separator}", cancellation)
                .ConfigureAwait(false);
            if (error.Length == 0)
            {
                return lifetimeMs;
            }

            // The broker gives its reason once the client has confirmed the error.
            await exchange.SendAsync(Separator, cancellation).ConfigureAwait(false);
            throw new RefusedException(
                Refusal.Authentication,
                $"{connection.Address} refuses the token of {clientId}."
            );
        }
        catch (RefusedException)
        {
            // It may have been revoked.
            lock (_gate)
            {
                held.RenewAt = held.RenewAt < Now + Pause ? held.RenewAt : Now + Pause;
            }

            throw;
        }
    }

    private Task<Held> HeldAsync()
    {
        lock (_gate)
        {
            var last = _held is { IsCompletedSuccessfully: true } ? _held.GetAwaiter().GetResult() : null;
            return _held is { IsCompleted: false } || last?.RenewAt > Now
                ? _held!
                : _held = Task.Run(() => RenewAsync(last));
        }
    }

    private async Task<Held> RenewAsync(Held? last)
    {
        var asked = Now;
        try
        {
            var (token, life) = await endpoint.AskAsync().ConfigureAwait(false);
            return new Held(token, asked + life, failure: null) { RenewAt = asked + (life / 2) };
        }
        catch (Exception error) when (error is IOException or RefusedException)
        {
            var valid = last?.EndsAt > Now + Pause ? last : null;
            return new Held(valid?.Token, valid?.EndsAt ?? default, error) { RenewAt = Now + Pause };
        }
    }

    /// <summary>A token, or why there is none.</summary>
    private sealed class Held(string? token, TimeSpan endsAt, Exception? failure)
    {
        public string? Token => token;

        public TimeSpan EndsAt => endsAt;

        public Exception? Failure => failure;

        /// <summary>Under the lock.</summary>
        public TimeSpan RenewAt { get; set; }
    }
}
