using System.Net;
using FlyMQ.Broker.Network;
using FlyMQ.Protocol;

namespace FlyMQ.Broker.Guarding;

/// <summary>
/// Slows small requests down while the memory is exhausted. It is the last defence, for memory that no limit counts. Such memory has always been kept by something that waits, and has grown with
/// the bytes that clients sent meanwhile. The brake refuses nothing, and addresses take turns. Safe to call from any thread.
/// </summary>
internal sealed class RequestBrake(MemoryGuard guard)
{
    /// <summary>The bytes of one step are this part of the memory at first. That is 1.6 MiB a second of 512 MiB.</summary>
    private const int StepPart = 32_000;

    /// <summary>The rate halves whenever the excess grows by this part of the memory. The heap is full after about seven such parts.</summary>
    private const int HalvingPart = 64;

    /// <summary>The rate stays high enough for the heartbeats of some hundred consumers.</summary>
    private const int MaxHalvings = 6;

    private static readonly TimeSpan Step = TimeSpan.FromMilliseconds(10);

    private readonly Turns _turns = new();

    // Only the request that has the turn touches this.
    private long _owedBytes;

    private long StepBytes => Math.Max(1, (guard.Limit / StepPart) >> (int)Math.Min(MaxHalvings, guard.ExcessBytes / (guard.Limit / HalvingPart)));

    /// <summary>Whether a request has to pass the brake now. A large request claims its memory instead, and the tails limit what produces take.</summary>
    public bool Holds(ApiKey api, long requestBytes) => guard.IsExhausted && api != ApiKey.Produce && requestBytes <= BlockPool.BlockBytes;

    /// <summary>Waits for the request's turn, and then for as long as its bytes take.</summary>
    /// <returns>False when the wait was cancelled.</returns>
    public async ValueTask<bool> TryPassAsync(long requestBytes, IPAddress client, CancellationToken cancellation)
    {
        using var turn = await _turns.TryTakeAsync(requestBytes, client, cancellation).ConfigureAwait(false);
        if (turn is null)
        {
            return false;
        }

        // A timer cannot wait for one heartbeat's share of a step. So the request that completes a step waits for all of it.
        _owedBytes += requestBytes;
        for (var stepBytes = StepBytes; _owedBytes >= stepBytes; stepBytes = StepBytes)
        {
            _owedBytes -= stepBytes;
            if (guard.IsExhausted)
            {
                await Task.Delay(Step, guard.Time, CancellationToken.None).ConfigureAwait(false);
            }
        }

        return true;
    }
}
