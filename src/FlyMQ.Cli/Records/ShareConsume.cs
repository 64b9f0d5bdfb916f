using System.CommandLine;
using FlyMQ.Admin.Contracts;
using FlyMQ.Cli.Connections;
using FlyMQ.Cli.Parsing;
using FlyMQ.Cli.Terminals;
using FlyMQ.Client.Brokers;
using FlyMQ.Queues;
using Microsoft.Extensions.Logging;

namespace FlyMQ.Cli.Records;

/// <summary><c>flymq-cli consume --share-group</c>. It works as a member of the group, over Kafka's protocol.</summary>
internal static class ShareConsume
{
    public static Option<string?> Group { get; } =
        Inputs.Text(
            "--share-group",
            "group",
            "Takes records from this queue and accepts them, until Ctrl-C or --limit."
        );

    private static readonly Option<string?> Servers = Inputs.Text(
        "--bootstrap-server",
        "host:port",
        "With --share-group: Kafka's listener. Else the admin API names it."
    );

    private static readonly Option<bool> Tls = Inputs.Flag("--tls", "With --share-group: that listener has TLS.");

    private static readonly Option<string?> Sasl = Inputs
        .Text("--sasl", "mechanism", "With --share-group: logs in there as --user.")
        .AcceptOnlyFromAmong(SaslLogin.ScramSha512, SaslLogin.ScramSha256, SaslLogin.Plain);

    /// <summary>The options that have no meaning without <see cref="Group"/>.</summary>
    public static Option[] Connection => [Servers, Tls, Sasl];

    public static async Task ReadAsync(Invocation run, string format, long limit)
    {
        var options = await OptionsAsync(run);
        var notice = run.Get(Servers) is null
            ? await QueueStart.NoticeAsync(run.Api, options.Group, run.Get(Names.Topic))
            : null;
        using var progress = new ProgressLine(run.Terminal, ProgressLine.UsualDelay);
        using var output = new RecordOutput(
            run.Terminal,
            format,
            run.Get(SearchOptions.KeyAs)!,
            run.Get(SearchOptions.ValueAs)!,
            progress
        );
        try
        {
            await using var queue = await QueueConsumer.ConnectAsync(options, run.Cancellation);
            if (notice is not null)
            {
                run.Terminal.Tell($"flymq-cli: {notice}");
            }

            await foreach (var job in queue.ReadAllAsync(run.Cancellation))
            {
                // A record that cannot be written is not accepted, and goes back to the queue.
                output.Write(InfoOf(job));
                output.Flush();
                if (!await job.AcceptAsync())
                {
                    run.Terminal.Tell($"flymq-cli: {job} may be delivered again.");
                }

                if (output.Count >= limit)
                {
                    return;
                }
            }
        }
        catch (OperationCanceledException) when (run.Cancellation.IsCancellationRequested)
        {
            // Ctrl-C is the usual end.
        }
        catch (Exception error) when (error is QueueException or ArgumentException)
        {
            throw new IOException(error.Message, error);
        }
    }

    private static async Task<QueueOptions> OptionsAsync(Invocation run) =>
        new()
        {
            BootstrapServers = run.Get(Servers) ?? await ServersAsync(run.Api),
            Group = run.Get(Group)!,
            Topics = { run.Get(Names.Topic) },
            ClientId = "flymq-cli",
            Tls = run.Get(Tls) ? new QueueTls() : null,
            Login = LoginOf(run),
            LoggerFactory = new Warnings(run.Terminal),
        };

    private static async Task<string> ServersAsync(AdminCalls api)
    {
        var cluster = await api.GetAsync<ClusterInfo>("cluster");
        var addresses = cluster.Nodes.Select(node => node.Address).OfType<string>().ToList();
        // That address would lead to a broker on this machine, and take the records of another queue.
        return !api.Url.IsLoopback && addresses.Find(one => new Uri($"tcp://{one}").IsLoopback) is { } local
            ? throw new IOException($"The broker names {local} as its address. Give another with --bootstrap-server.")
            : string.Join(',', addresses);
    }

    private static QueueLogin? LoginOf(Invocation run)
    {
        if (run.Get(Sasl) is not { } mechanism)
        {
            return null;
        }

        // A stored password belongs to an admin API, and goes only to the brokers which that names.
        var (user, password) = run.Credentials(mayBeStored: run.Get(Servers) is null);
        return password is null
            ? throw new IOException($"--sasl needs the password of {user}. Give it with --password.")
            : mechanism switch
            {
                SaslLogin.ScramSha512 => QueueLogin.ScramSha512(user, password),
                SaslLogin.ScramSha256 => QueueLogin.ScramSha256(user, password),
                _ => QueueLogin.Plain(user, password),
            };
    }

    private static RecordInfo InfoOf(QueueJob job)
    {
        var (key, value) = (TextOf(job.Key), TextOf(job.Value));
        var headers = job.Headers.Select(header =>
        {
            var (text, encoding) = TextOf(header.Value);
            return new HeaderInfo(header.Key, text, null, encoding);
        });
        return new RecordInfo(
            job.Partition,
            job.Offset,
            job.TimestampMs,
            key.Text,
            value.Text,
            [.. headers],
            job.Value?.Length ?? 0,
            key.Encoding,
            value.Encoding
        );

        static (string? Text, string? Encoding) TextOf(byte[]? bytes) =>
            bytes is null ? default : RecordBytes.ToText(bytes);
    }

    /// <summary>Shows the consumer's log on standard error.</summary>
    private sealed class Warnings(Terminal terminal) : ILoggerFactory, ILogger
    {
        private readonly Lock _gate = new();

        public ILogger CreateLogger(string categoryName) => this;

        public void AddProvider(ILoggerProvider provider) => throw new NotSupportedException();

        public void Dispose() { }

        public IDisposable? BeginScope<TState>(TState state)
            where TState : notnull => null;

        public bool IsEnabled(LogLevel logLevel) => true;

        public void Log<TState>(
            LogLevel logLevel,
            EventId eventId,
            TState state,
            Exception? exception,
            Func<TState, Exception?, string> formatter
        )
        {
            // Not Tell: that flushes the output, which belongs to the reading loop.
            lock (_gate)
            {
                terminal.Error.WriteLine($"flymq-cli: {SafeText.Of(formatter(state, exception))}");
            }
        }
    }
}
