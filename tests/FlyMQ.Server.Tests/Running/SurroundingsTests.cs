using System.Globalization;
using System.Net;
using System.Net.Sockets;
using System.Text;
using FlyMQ.Base.Files;
using FlyMQ.Broker.Logging;
using FlyMQ.Hosting.Composition;
using FlyMQ.Hosting.Options;
using FlyMQ.Hosting.Running;
using FlyMQ.Observability.Health;
using FlyMQ.Protocol;
using FlyMQ.Protocol.Messages.Data;
using FlyMQ.Protocol.Messages.Groups;
using FlyMQ.TestKit.Wire;
using Microsoft.Extensions.Logging;
using Connection = FlyMQ.TestKit.Wire.Client;

namespace FlyMQ.Server.Tests.Running;

/// <summary>A whole broker in the folders and on the addresses that real machines have.</summary>
public sealed class SurroundingsTests : IDisposable
{
    private readonly TempFolder _folder = new();
    private LogLines _log = new();

    public void Dispose() => _folder.Dispose();

    [Theory]
    [InlineData("#\n#Wed Mar 04 09:00:00 UTC 2026\nnode.id=1\nversion=1\n", "meta.properties")]
    [InlineData("node.id=1\nversion=1\n", "recovery-point-offset-checkpoint")]
    public void A_folder_of_Kafka_is_refused_and_left_as_it_is(string properties, string sign)
    {
        File.WriteAllText(In(sign), "0\n0\n");
        File.WriteAllText(In("meta.properties"), properties);
        var before = Directory.GetFileSystemEntries(_folder.Path).Order().ToList();
        var refusal = Assert.Throws<StartException>(() => DataFolder.Open(_folder.Path));
        Assert.Contains($"belongs to Apache Kafka (it has Kafka's {sign})", refusal.Message, StringComparison.Ordinal);
        Assert.Equal(before, Directory.GetFileSystemEntries(_folder.Path).Order());

        // A folder that both have used holds our records too.
        Directory.CreateDirectory(In("metadata"));
        DataFolder.Open(_folder.Path).Dispose();
    }

    [Fact]
    public void An_unreadable_meta_properties_is_named()
    {
        // The file of a socket cannot be opened, not even by root.
        using var socket = new Socket(AddressFamily.Unix, SocketType.Stream, ProtocolType.Unspecified);
        socket.Bind(new UnixDomainSocketEndPoint(In("meta.properties")));
        var refusal = Assert.Throws<StartException>(() => DataFolder.Open(_folder.Path));
        Assert.StartsWith($"{In("meta.properties")} cannot be read: ", refusal.Message, StringComparison.Ordinal);
    }

    [Fact]
    public async Task What_file_systems_and_tools_leave_in_our_folders_stays_and_stops_no_start()
    {
        string[] folders = ["", "topics", "journal", "metadata", "metadata/log", "audit"];
        var left = folders.SelectMany(Litter).ToList();
        await RunAsync(
            async (_, client) =>
            {
                await client.CreateAsync("orders");
                await client.AppendAsync("orders", Batches.Of("one"));
            }
        );
        left.AddRange(Litter("topics/orders-0"));
        await RunAsync(
            async (_, client) => Assert.Equal(["one"], (await client.FetchAsync(Words.Fetch("orders", 0))).Values())
        );
        Assert.All(left, path => Assert.True(File.Exists(path), path));

        List<string> Litter(string folder)
        {
            string[] names =
            [
                ".DS_Store",
                "._00000000000000000000.log",
                ".nfs000000000001",
                "lost+found/#12.log",
                ".snapshot/hourly.0/a",
                ".Trash-1000/files/a.log",
                "backup-2027-01-03/orders.tar.gz",
                "to-delete/notes.txt",
                "backup-2026/orders-0/00000000000000000000.log",
            ];
            var paths = names.Select(name => In(Path.Combine(folder, name))).ToList();
            paths.ForEach(path => Directory.CreateDirectory(Path.GetDirectoryName(path)!));
            paths.ForEach(path => File.WriteAllText(path, "not ours"));
            return paths;
        }
    }

    [Fact, Trait("needs", "linux")]
    public async Task Deleting_records_past_a_lost_kept_file_revives_the_partition()
    {
        Assert.SkipUnless(OsFiles.Instance.CanFreeRanges(_folder.Path), "Batches are kept only on ext4 and XFS.");
        (string, string)[] keys =
        [
            ("storage.write_once_bytes_per_second", "0"),
            ("storage.journal_file_bytes", "1MiB"),
        ];
        List<string> values = [];
        await RunAsync(
            async (_, client) =>
            {
                await client.CreateAsync("orders");
                // Batches are kept once the settler has seen their log.
                while (Directory.GetFiles(In("topics/orders-0"), "*.places").Length == 0)
                {
                    await AppendAsync(client);
                    await Task.Delay(50, TestContext.Current.CancellationToken);
                }

                for (var more = 0; more < 9; more++)
                {
                    await AppendAsync(client);
                }
            },
            keys
        );
        File.Delete(Directory.GetFiles(In("journal/kept"), "*.kept").Order().ElementAt(^2));

        var next = 0;
        await RunAsync(
            async (broker, client) =>
            {
                await Until.TrueAsync(() => Task.FromResult(broker.Look().FencedLogs == 1), "the collector");
                var refused = await client.ProduceAsync("orders", Batches.Of("no"));
                next = int.Parse(refused.ErrorMessage!.TrimEnd('.').Split(' ')[^1], CultureInfo.InvariantCulture);

                Assert.Equal((ErrorCode.None, next), await DeleteAsync(client, before: next));
                var last = values.Count - 1;
                Assert.Equal(last, await client.AppendAsync("orders", Batches.OfProducer(7, last, [values[last]])));
                await AppendAsync(client);
            },
            keys
        );
        await RunAsync(
            async (broker, client) =>
            {
                var fetched = await client.FetchAsync(Words.Fetch("orders", next, 0, 8 << 20, 8 << 20));
                Assert.InRange(values.Count - next, 2, 4);
                Assert.Equal(values[next..], fetched.Values());
                Assert.Equal(0, broker.Look().FencedLogs);
            },
            keys
        );

        async Task AppendAsync(Connection client)
        {
            values.Add($"{values.Count}".PadRight(300_000));
            await client.AppendAsync("orders", Batches.OfProducer(7, values.Count - 1, [values[^1]]));
        }
    }

    [Fact]
    public async Task A_partition_whose_producers_cannot_be_read_counts_as_fenced()
    {
        await RunAsync(
            async (_, client) =>
            {
                await client.CreateAsync("orders");
                await client.AppendAsync("orders", Batches.OfProducer(7, 0, ["a"]));
            }
        );
        Array.ForEach(Directory.GetFiles(In("topics/orders-0"), "*.snapshot"), File.Delete);
        using (var segment = File.OpenWrite(In("topics/orders-0/00000000000000000000.log")))
        {
            segment.Position = segment.Length - 1;
            segment.WriteByte(0xFF);
        }

        await RunAsync(
            async (broker, client) =>
            {
                var refused = await client.ProduceAsync("orders", Batches.Of("no"));
                Assert.Equal((ErrorCode.KafkaStorageError, 1), (refused.ErrorCode, broker.Look().FencedLogs));
            }
        );
    }

    [Fact]
    public async Task A_partition_without_its_folder_is_named_and_stops_no_other()
    {
        await RunAsync(
            async (_, client) =>
            {
                foreach (var topic in (string[])["orders", "payments"])
                {
                    await client.CreateAsync(topic);
                    await client.AppendAsync(topic, Batches.OfProducer(7, 0, ["a"]));
                }
            }
        );
        Directory.Delete(In("topics/orders-0"), recursive: true);
        await File.WriteAllTextAsync(In("topics/payments-0/partition.metadata"), "damaged");

        await RunAsync(
            async (broker, client) =>
            {
                var refused = await client.ProduceAsync("orders", Batches.Of("no"));
                Assert.Contains(In("topics/orders-0"), refused.ErrorMessage, StringComparison.Ordinal);
                var fetched = await client.FetchAsync(Words.Fetch("orders", 0));
                Assert.Equal(ErrorCode.KafkaStorageError, fetched.ErrorCode);
                Assert.Equal(["orders-0"], broker.Look().FencedNames);
                Assert.Equal(1, await client.AppendAsync("payments", Batches.OfProducer(7, 1, ["b"])));
            }
        );
        Directory.CreateDirectory(In("topics/orders-0"));
        await File.WriteAllTextAsync(In("topics/orders-0/give-up"), "");

        await RunAsync(
            async (_, client) =>
            {
                Assert.Equal(1, await client.AppendAsync("orders", Batches.Of("c")));
                Assert.Equal(["c"], (await client.FetchAsync(Words.Fetch("orders", 1))).Values());
                Assert.Equal(["a", "b"], (await client.FetchAsync(Words.Fetch("payments", 0))).Values());
            }
        );
    }

    [Fact]
    public async Task Deleting_records_past_segments_that_were_removed_by_hand_revives_the_partition()
    {
        // Each of these fills a segment.
        string[] values = [.. "abcd".Select(letter => new string(letter, 600_000))];
        await RunAsync(
            async (_, client) =>
            {
                await client.CreateAsync("orders", 1, ("segment.bytes", "1048576"));
                foreach (var (sequence, value) in values.Index())
                {
                    await client.AppendAsync("orders", Batches.OfProducer(7, sequence, [value]));
                }
            }
        );
        Directory.GetFiles(In("topics/orders-0"), "*.log").Order().Take(2).ToList().ForEach(File.Delete);

        await RunAsync(
            async (broker, client) =>
            {
                var refused = await client.ProduceAsync("orders", Batches.Of("no"));
                Assert.Contains("delete the records before offset 2", refused.ErrorMessage, StringComparison.Ordinal);
                Assert.Equal(
                    ErrorCode.KafkaStorageError,
                    (await client.FetchAsync(Words.Fetch("orders", 0))).ErrorCode
                );
                Assert.Equal((ErrorCode.KafkaStorageError, -1), await DeleteAsync(client, before: 1));

                Assert.Equal((ErrorCode.None, 2), await DeleteAsync(client, before: 2));
                Assert.Equal(0, broker.Look().FencedLogs);
                // The producer is known again, so its retry is no new record.
                Assert.Equal(3, await client.AppendAsync("orders", Batches.OfProducer(7, 3, [values[3]])));
                Assert.Equal(4, await client.AppendAsync("orders", Batches.OfProducer(7, 4, ["e"])));
            }
        );
        await RunAsync(
            async (_, client) =>
            {
                Assert.Equal(5, await client.AppendAsync("orders", Batches.Of("f")));
                var fetched = await client.FetchAsync(Words.Fetch("orders", 2, 0, 8 << 20, 8 << 20));
                Assert.Equal([values[2], values[3], "e", "f"], fetched.Values());
            }
        );
    }

    [Theory]
    [InlineData("table")]
    [InlineData("__consumer_offsets")]
    public async Task A_compacted_topic_gives_up_only_its_missing_records(string topic)
    {
        (string, string)[] keys =
        [
            ("offsets.topic_num_partitions", "1"),
            ("offsets.topic_segment_bytes", "1048576"),
            ("offsets.metadata_max_bytes", "30000"),
        ];
        await RunAsync(
            async (_, client) =>
            {
                await client.CreateAsync(
                    "table",
                    1,
                    ("cleanup.policy", "compact"),
                    ("segment.bytes", "1048576"),
                    ("min.compaction.lag.ms", "3600000")
                );
                await client.CommitAsync("readers", "table", 0);
                var offset = new OffsetCommitRequest.OffsetCommitRequestPartition
                {
                    CommittedMetadata = new('m', 30_000),
                };
                var commit = new OffsetCommitRequest
                {
                    GroupId = "readers",
                    Topics = [new() { Name = "table", Partitions = [offset] }],
                };
                for (var i = 0; i < 40; i++)
                {
                    await client.AppendAsync("table", Batches.Of(offset.CommittedMetadata));
                    await client.AskAsync(commit, 9);
                }
            },
            keys
        );
        var segments = Directory.GetFiles(In($"topics/{topic}-0"), "*.log").Order().ToList();
        var kept = long.Parse(Path.GetFileNameWithoutExtension(segments[1]), CultureInfo.InvariantCulture);
        File.Delete(segments[0]);

        await RunAsync(
            async (_, client) =>
            {
                Assert.Equal(-1, (await DeleteAsync(client, before: -1, topic)).LowWatermark);
                Assert.Equal(-1, (await DeleteAsync(client, kept + 1, topic)).LowWatermark);
                Assert.Equal((ErrorCode.None, kept), await DeleteAsync(client, kept, topic));
                await client.CommitAsync("readers", "table", 1);
                Assert.Equal(40, await client.AppendAsync("table", Batches.Of("more")));
            },
            keys
        );
    }

    [Fact]
    public async Task A_changed_password_is_warned_of_until_the_operator_resets_it()
    {
        const string Key = "security.admin_password";
        string? generated = null;
        await RunAsync(async (broker, _) => Assert.True(await LogsInAsync(broker, "first")), (Key, "first\n"));
        Assert.DoesNotContain(_log.All, HasNoEffect);

        await RunAsync(async (broker, _) => Assert.False(await LogsInAsync(broker, "second")), (Key, "second"));
        Assert.Contains(In(AdminPassword.ResetFile), Assert.Single(_log.All, HasNoEffect), StringComparison.Ordinal);

        File.WriteAllText(In(AdminPassword.ResetFile), "");
        await RunAsync(
            async (broker, _) =>
            {
                generated = broker.NewAdminPassword!;
                Assert.Equal((true, false), (await LogsInAsync(broker, generated), await LogsInAsync(broker, "first")));
            }
        );
        Assert.Equal($"{generated}\n", File.ReadAllText(In(AdminUser.FileName)));
        Assert.False(File.Exists(In(AdminPassword.ResetFile)));
        Assert.Contains(File.ReadLines(In("audit/audit.log")), line =>
            line.Contains("user.modify") && line.Contains("Reset")
        );

        File.WriteAllText(In(AdminPassword.ResetFile), "");
        await RunAsync(async (broker, _) => Assert.True(await LogsInAsync(broker, "second")), (Key, "second"));
        Assert.False(File.Exists(In(AdminUser.FileName)));

        static bool HasNoEffect(string line) => line.Contains("has no effect", StringComparison.Ordinal);
    }

    [Fact]
    public async Task Listeners_take_a_host_name_and_one_port_for_both_address_families()
    {
        int port;
        using (var free = new Socket(SocketType.Stream, ProtocolType.Tcp))
        {
            Assert.SkipUnless(free.AddressFamily == AddressFamily.InterNetworkV6, "the machine has no IPv6");
            free.Bind(new IPEndPoint(IPAddress.IPv6Any, 0));
            port = ((IPEndPoint)free.LocalEndPoint!).Port;
        }

        await RunAsync(
            async (broker, _) =>
            {
                foreach (var listener in broker.Listeners)
                {
                    await using var client = await Connection.ConnectAsync(listener.Bound[0]);
                    await client.CreateAsync(listener.Name);
                    Assert.Equal(0, await client.AppendAsync(listener.Name, Batches.Of("one")));
                }

                Assert.Equal(["::1", "127.0.0.1", "broker"], broker.Listeners.Select(l => l.Advertised.Host));
            },
            ("listeners", $"six=[::1]:{port},four=127.0.0.1:{port},by-name=broker:0")
        );
    }

    private static async Task<(ErrorCode Error, long LowWatermark)> DeleteAsync(
        Connection client,
        long before,
        string topic = "orders"
    )
    {
        var request = new DeleteRecordsRequest
        {
            Topics = [new() { Name = topic, Partitions = [new() { Offset = before }] }],
            TimeoutMs = 10_000,
        };
        var answer = (await client.AskAsync(request)).Topics[0].Partitions[0];
        return (answer.ErrorCode, answer.LowWatermark);
    }

    private static async Task<bool> LogsInAsync(IRunningBroker broker, string password)
    {
        using var http = new HttpClient(new SocketsHttpHandler { UseProxy = false });
        http.DefaultRequestHeaders.Authorization = new(
            "Basic",
            Convert.ToBase64String(Encoding.UTF8.GetBytes($"admin:{password}"))
        );
        using var answer = await http.GetAsync($"http://127.0.0.1:{broker.AdminPort}/api/v1/audit/events");
        return answer.IsSuccessStatusCode;
    }

    private string In(string name) => Path.Combine(_folder.Path, name);

    private async Task RunAsync(Func<IRunningBroker, Connection, Task> use, params (string Key, string Value)[] keys)
    {
        (string Key, string Value)[] flags =
        [
            ("data_dir", _folder.Path),
            ("listeners", "clients=127.0.0.1:0"),
            ("admin.listen", "127.0.0.1:0"),
            ("schemas.enabled", "false"),
            ("observability.metrics.enabled", "false"),
            ("storage.journal_file_bytes", "4MiB"),
            .. keys,
        ];
        var machine = Surroundings.None with { Resolve = _ => [IPAddress.Loopback] };
        var config = OptionsLoader.Load(
            flags.Select(f => KeyValuePair.Create(f.Key, f.Value)),
            [],
            null,
            surroundings: machine
        );
        Assert.Empty(config.Problems);
        _log = new LogLines();
        using var folder = DataFolder.Open(_folder.Path);
        await using var broker = await BrokerHost.StartAsync(
            config.Options!,
            _log,
            new LogLevels(LogLevel.Warning),
            new BrokerWatch(TimeProvider.System),
            Assert.Fail,
            CancellationToken.None
        );
        await using (var client = await Connection.ConnectAsync(broker.Listeners[0].Bound[0]))
        {
            await use(broker, client);
        }

        await broker.StopAsync(CancellationToken.None);
    }
}
