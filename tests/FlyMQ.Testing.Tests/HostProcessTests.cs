using System.Collections;
using System.Collections.Concurrent;
using System.Diagnostics;
using System.Diagnostics.Metrics;
using System.Diagnostics.Tracing;
using System.Runtime;
using System.Runtime.CompilerServices;
using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using Confluent.Kafka;
using FlyMQ.TestKit.Telemetry;

namespace FlyMQ.Testing.Tests;

/// <summary>These tests look at the whole process, so no other test runs beside them.</summary>
[CollectionDefinition(nameof(HostProcessTests), DisableParallelization = true)]
[Collection(nameof(HostProcessTests))]
public sealed class HostProcessTests
{
    /// <summary>An idle work thread ends by itself after 20 seconds, which must not count.</summary>
    private static readonly TimeSpan ThreadsEnd = TimeSpan.FromSeconds(15);

    [Fact]
    public async Task A_busy_broker_changes_no_setting_forces_no_collection_and_prints_nothing()
    {
        using var collections = new ForcedCollections();
        ConcurrentBag<string> meters = [];
        using var listener = new MeterListener
        {
            InstrumentPublished = (instrument, _) => meters.Add(instrument.Meter.Name),
        };
        listener.Start();
        using var printed = new StringWriter();
        var (output, error) = (Console.Out, Console.Error);
        Console.SetOut(printed);
        Console.SetError(printed);
        try
        {
            var before = SettingsOfProcess();
            await using var broker = await FlyMQBroker.StartAsync(
                new() { Settings = { ["topics.max_message_bytes"] = "20000000" } }
            );
            using var clients = new Clients(broker);
            var producer = clients.Producer(new() { MessageMaxBytes = 20_000_000 });
            // The program flymq collects after large requests, once 32 MiB were allocated.
            for (var i = 0; i < 3; i++)
            {
                await producer.ProduceAsync("large", new() { Value = new('x', 12_000_000) });
            }

            Assert.Equal(before, SettingsOfProcess());
        }
        finally
        {
            Console.SetOut(output);
            Console.SetError(error);
        }

        Assert.Equal("", printed.ToString());
        Assert.DoesNotContain("FlyMQ", meters);
        Assert.Empty(await collections.UntilNowAsync());
    }

    [Fact]
    public async Task A_listener_with_TLS_leaves_the_options_of_OpenSSL_alone()
    {
        using var key = ECDsa.Create(ECCurve.NamedCurves.nistP256);
        var now = DateTimeOffset.UtcNow;
        var request = new CertificateRequest("CN=127.0.0.1", key, HashAlgorithmName.SHA256);
        using var certificate = request.CreateSelfSigned(now.AddDays(-1), now.AddDays(365));
        var before = OpenSslContext.OptionsOfNew();
        var file = Path.GetTempFileName();
        try
        {
            File.WriteAllLines(file, [certificate.ExportCertificatePem(), key.ExportPkcs8PrivateKeyPem()]);
            var options = new FlyMQOptions { Settings = { ["security.protocols"] = "clients=SSL" } };
            options.Settings["security.tls.certificate_file"] = options.Settings["security.tls.key_file"] = file;
            await using var broker = await FlyMQBroker.StartAsync(options);
            using var clients = new Clients(broker);
            var config = new ProducerConfig
            {
                SecurityProtocol = SecurityProtocol.Ssl,
                SslCaPem = certificate.ExportCertificatePem(),
                SslEndpointIdentificationAlgorithm = SslEndpointIdentificationAlgorithm.None,
            };
            await clients.Producer(config).ProduceAsync("secret", new() { Value = "encrypted" });

            Assert.Equal(["encrypted"], await Clients.ValuesAsync(broker, "secret"));
            Assert.Equal(before, OpenSslContext.OptionsOfNew());
        }
        finally
        {
            File.Delete(file);
        }
    }

    [Fact]
    public async Task The_variables_of_the_process_are_not_read()
    {
        Environment.SetEnvironmentVariable("FLYMQ_TOPICS_NUM_PARTITIONS", "not a number");
        Environment.SetEnvironmentVariable("FLYMQ_TOPICS_AUTO_CREATE", "false");
        try
        {
            await using var broker = await FlyMQBroker.StartAsync();
            using var clients = new Clients(broker);
            await clients.Producer().ProduceAsync("new", new() { Value = "created" });
            Assert.Equal(["created"], await Clients.ValuesAsync(broker, "new"));
        }
        finally
        {
            Environment.SetEnvironmentVariable("FLYMQ_TOPICS_NUM_PARTITIONS", null);
            Environment.SetEnvironmentVariable("FLYMQ_TOPICS_AUTO_CREATE", null);
        }
    }

    [Theory]
    [InlineData(1, "flymq-reader")]
    [InlineData(3, "flymq-replica")]
    public async Task No_thread_file_folder_or_object_is_left_behind(int nodes, string usedThread)
    {
        var (log, folder) = await LiveAsync(nodes, usedThread);

        Assert.False(Directory.Exists(folder));
        var began = Stopwatch.GetTimestamp();
        while ((Threads().Count > 0 || log.IsAlive) && Stopwatch.GetElapsedTime(began) < ThreadsEnd)
        {
            await Task.Delay(50);
            GC.Collect();
            GC.WaitForPendingFinalizers();
        }

        Assert.Empty(Threads());
        Assert.DoesNotContain(OpenFiles(), file => file.StartsWith(folder, StringComparison.Ordinal));
        Assert.False(log.IsAlive, "A timer or a static field still holds a part of the broker.");
    }

    /// <returns>The logger, which every part of the broker holds, and the data folder.</returns>
    [MethodImpl(MethodImplOptions.NoInlining)]
    private static async Task<(WeakReference Log, string Folder)> LiveAsync(int nodes, string usedThread)
    {
        var options = new FlyMQOptions { Topics = { new("orders") }, LoggerFactory = new LogLines() };
        await using FlyMQInstance instance =
            nodes == 1 ? await FlyMQBroker.StartAsync(options) : await FlyMQCluster.StartAsync(nodes, options);
        using var clients = new Clients(instance);
        var value = Convert.ToHexString(RandomNumberGenerator.GetBytes(100_000));
        await clients
            .Producer(new() { CompressionType = CompressionType.Gzip })
            .ProduceAsync("orders", new() { Value = value });
        // After a restart the record comes from a segment.
        await ((instance as FlyMQBroker)?.RestartAsync() ?? Task.CompletedTask);
        Assert.Equal([value], await Clients.ValuesAsync(instance, "orders"));
        Assert.Contains(usedThread, Threads());
        var prefix = Path.Combine(Path.GetTempPath(), "flymq-");
        var file = OpenFiles().First(path => path.StartsWith(prefix, StringComparison.Ordinal));
        return (new WeakReference(options.LoggerFactory), file[..file.IndexOf('/', prefix.Length)]);
    }

    private static List<string> Threads() =>
        [
            .. EachOf("/proc/self/task", task => File.ReadAllText($"{task}/comm").Trim())
                .Where(name => name.Split('-', ' ')[0] is "flymq" or "Kestrel"),
        ];

    private static List<string> OpenFiles() => EachOf("/proc/self/fd", link => new FileInfo(link).LinkTarget ?? "");

    private static List<string> EachOf(string folder, Func<string, string> read)
    {
        List<string> found = [];
        foreach (var entry in Directory.GetFileSystemEntries(folder))
        {
            try
            {
                found.Add(read(entry));
            }
            catch (IOException)
            {
                // It has ended meanwhile.
            }
        }

        return found;
    }

    private static List<string> SettingsOfProcess()
    {
        ThreadPool.GetMinThreads(out var min, out _);
        ThreadPool.GetMaxThreads(out var max, out _);
        return
        [
            $"pool {min} to {max}",
            $"GC {GCSettings.LatencyMode} {AppContext.GetData("GCHeapHardLimit")} {GC.GetGCMemoryInfo().TotalAvailableMemoryBytes}",
            .. File.ReadLines("/proc/self/status").Where(line => line.Split(':')[0] is "SigCgt" or "SigIgn" or "Umask"),
            .. File.ReadLines("/proc/self/limits"),
            .. Environment
                .GetEnvironmentVariables()
                .Cast<DictionaryEntry>()
                .Select(e => $"{e.Key} {e.Value?.GetHashCode()}")
                .Order(),
        ];
    }

    /// <summary>Listens to the runtime's events for collections that a program has asked for.</summary>
    private sealed class ForcedCollections : EventListener
    {
        /// <summary>The values of GCStart's Reason that begin with "Induced", apart from low memory.</summary>
        private static readonly uint[] Induced = [1, 7, 10, 17];

        private readonly ConcurrentQueue<(uint Number, uint Reason)> _started = [];

        /// <summary>Events come late. So this forces a collection of its own, and waits to hear of it.</summary>
        public async Task<List<uint>> UntilNowAsync()
        {
            var before = GC.CollectionCount(0);
            GC.Collect(0);
            using var bound = new CancellationTokenSource(Clients.Patience);
            while (!_started.Any(gc => gc.Number > before && Induced.Contains(gc.Reason)))
            {
                await Task.Delay(20, bound.Token);
            }

            return [.. _started.Where(gc => gc.Number <= before).Select(gc => gc.Reason).Intersect(Induced)];
        }

        protected override void OnEventSourceCreated(EventSource eventSource)
        {
            if (eventSource.Name == "Microsoft-Windows-DotNETRuntime")
            {
                EnableEvents(eventSource, EventLevel.Informational, (EventKeywords)1);
            }
        }

        protected override void OnEventWritten(EventWrittenEventArgs eventData)
        {
            if (eventData is { EventName: "GCStart_V2", Payload: [uint number, _, uint reason, ..] })
            {
                _started.Enqueue((number, reason));
            }
        }
    }
}
