using System.Diagnostics;
using System.Net;
using FlyMQ.Base.Files;
using FlyMQ.Metadata.Commands;
using FlyMQ.Metadata.Encoding;
using FlyMQ.Protocol;
using FlyMQ.Quorum.Raft;
using FlyMQ.Quorum.Raft.Log;
using FlyMQ.TestKit.Disks;
using Microsoft.Extensions.Logging.Abstractions;
using static FlyMQ.Metadata.Tests.Raft.TestCluster;

namespace FlyMQ.Metadata.Tests.Raft;

public sealed class LogFileTests
{
    private const string LogPath = $"{Folder}/{LogFile.Name}";

    private static readonly ReadOnlyMemory<byte> Image = ImageCodec.Encode(ClusterImage.Empty);

    [Fact]
    public void Whatever_the_power_tears_the_log_is_as_it_was_before_the_last_write_or_after_it()
    {
        for (var seed = 0; seed < 60; seed++)
        {
            var random = new Random(seed);
            var disk = new SimulatedDisk(random);
            string[] possible = [TextOf(Open(new SimulatedDisk(random)).Content)];
            for (var life = 0; life < 6; life++)
            {
                disk.LosePowerAfter(random.Next(40));
                Assert.Throws<PowerLossException>(void () =>
                {
                    var (file, content, _, _) = Open(disk);
                    Assert.True(possible.Contains(TextOf(content)), $"seed {seed}, life {life}");
                    for (possible = [TextOf(content)]; ; possible = [possible[^1]])
                    {
                        var write = Change(random, disk, file, content);
                        possible = [possible[0], TextOf(content)];
                        write();
                    }
                });

                // A killed process leaves its writes in the cache, and the power may go after the next one has read
                // them.
                (random.Next(3) == 0 ? disk.Kill : (Action)disk.LosePower)();
            }
        }
    }

    [Fact]
    public void A_changed_bit_or_a_cut_is_reported_or_has_lost_nothing()
    {
        var disk = new SimulatedDisk(new Random(1));
        var (file, content, _, _) = Open(disk);
        Assert.True(file.TryReserve(1000));
        foreach (var index in (long[])[1, 2, 3])
        {
            var record = new LogRecord.Entry(index, Entry(1, $"k{index}"));
            content.Apply(record);
            file.Append([record]);
        }

        var whole = AtomicFile.Read(disk, LogPath);
        var reported = 0;
        for (var at = 0; at < whole.Length; at++)
        {
            var changed = whole.ToArray();
            changed[at] ^= (byte)(1 << (at % 8));
            foreach (var bytes in new[] { changed, whole[..at] })
            {
                AtomicFile.Write(disk, LogPath, bytes);
                try
                {
                    Assert.Equal(TextOf(content), TextOf(Open(disk).Content));
                }
                catch (InvalidDataException damage)
                {
                    Assert.StartsWith($"The metadata is damaged: {LogPath}", damage.Message, StringComparison.Ordinal);
                    reported++;
                }
            }
        }

        Assert.InRange(reported, 500, whole.Length);
        disk.Delete(LogPath);
        Assert.Contains(
            "raft.log is missing",
            Assert.Throws<InvalidDataException>(() => Open(disk)).Message,
            StringComparison.Ordinal
        );
    }

    [Fact]
    public async Task A_full_disk_refuses_commands_but_vital_ones_and_the_node_starts_on_it()
    {
        await using var node = new TestCluster(options =>
            options with
            {
                Voters = options.Voters.Clear(),
                SnapshotEveryCommands = 5,
            }
        );
        await node.StartAsync(1);
        node.FilesOf(1).Fill();
        List<string> keys = [];
        CommandResult result;
        while ((result = await node[1].ProposeAsync(Set($"k{keys.Count + 100}", new string('v', 10_000)))).IsOk)
        {
            keys.Add($"k{keys.Count + 100}");
        }

        Assert.Equal(ErrorCode.KafkaStorageError, result.Error);
        Assert.InRange(keys.Count, 10, 100);
        await node.LosePowerAsync(1);
        await node.StartAsync(1);
        Assert.Equal(keys, node.KeysOf(1));
        Assert.True((await node[1].ProposeAsync(new Some().Broker(1))).IsOk);

        node.FilesOf(1).Fill(false);
        await node.SetAsync(1, "later");
        Assert.Empty(node.Failures);
    }

    [Fact]
    public async Task A_flush_that_fails_acknowledges_nothing_and_ends_the_node()
    {
        await using var node = new TestCluster(options => options with { Voters = options.Voters.Clear() });
        await node.StartAsync(1);
        await node.SetAsync(1, "before");

        node.DiskOf(1).FailFlushAfter(0);
        Assert.Equal(ErrorCode.KafkaStorageError, (await node[1].ProposeAsync(Set("lost"))).Error);
        Assert.Equal(ErrorCode.KafkaStorageError, (await node[1].ProposeAsync(Set("later"))).Error);

        Assert.Equal(["before"], node.KeysOf(1));
        await UntilAsync(() => !node.Failures.IsEmpty);
        Assert.Contains("the log failed", Assert.Single(node.Failures), StringComparison.Ordinal);
    }

    [Theory, Trait("needs", "processes"), Trait("long", "quorum")]
    [
        InlineData("d33cdf9", "clean"),
        InlineData("d33cdf9", "killed"),
        InlineData("cb406eff", "clean"),
        InlineData("cb406eff", "killed")
    ]
    public async Task The_import_of_a_released_folder_may_lose_its_power_at_any_step(string release, string ending)
    {
        using var folder = new TempFolder();
        var archive = Path.Combine(Repository.Root, "tests/releases", release, $"{ending}.tar.xz");
        await Process.RunAsync("tar", ["-xf", archive, "-C", folder.Path]);
        var metadata = Path.GetDirectoryName(
            Assert.Single(Directory.GetDirectories(folder.Path, "snapshots", SearchOption.AllDirectories))
        )!;
        var whole = Open(Released(0));
        Assert.NotEmpty(ImageOf(whole).Topics);

        for (var steps = 0; ; steps++)
        {
            var disk = Released(steps);
            disk.LosePowerAfter(steps);
            var loss = Record.Exception(() => Open(disk));
            disk.LosePower();

            // The releases refuse the folder before it lacks any of their files.
            Assert.True(new PagedLog(disk, Folder).IsRetired || disk.FileExists($"{Folder}/log/data/0"));
            Assert.Equal(ImageCodec.Encode(ImageOf(whole)).ToArray(), ImageCodec.Encode(ImageOf(Open(disk))).ToArray());
            Assert.Equal(["checkpoint"], disk.List($"{Folder}/log").Select(entry => entry.Name));
            if (loss is not PowerLossException)
            {
                Assert.Null(loss);
                break;
            }
        }

        SimulatedDisk Released(int seed)
        {
            var disk = new SimulatedDisk(new Random(seed));
            foreach (var source in Directory.GetFiles(metadata, "*", SearchOption.AllDirectories))
            {
                var (path, bytes) = (
                    Path.Combine(Folder, Path.GetRelativePath(metadata, source)),
                    File.ReadAllBytes(source)
                );
                disk.CreateFolder(Path.GetDirectoryName(path)!);
                // Pages are mostly zeros, which cost this test its time.
                AtomicFile.Write(disk, path, bytes.Length % 4096 == 0 ? bytes.AsSpan().TrimEnd((byte)0) : bytes);
            }

            return disk;
        }
    }

    private static MetadataFolder.Opened Open(SimulatedDisk disk) =>
        new MetadataFolder(
            new RaftOptions
            {
                NodeId = 1,
                Folder = Folder,
                Files = disk,
                Listen = new IPEndPoint(IPAddress.Loopback, 0),
            },
            new MetadataEvents(NullLogger.Instance)
        ).Open();

    private static ClusterImage ImageOf(MetadataFolder.Opened folder) =>
        folder
            .Content.ToRecords()
            .OfType<LogRecord.Entry>()
            .Where(entry => !entry.Value.Payload.IsEmpty)
            .Aggregate(folder.Image, (image, entry) =>
                MetadataStateMachine.Apply(image, CommandCodec.Decode(entry.Value.Payload)).Image
            );

    private static string TextOf(LogContent content)
    {
        var writer = new MetadataWriter();
        writer.List(content.ToRecords(), LogRecord.Write);
        return Convert.ToBase64String(writer.Written.Span);
    }

    /// <summary>Changes the content in memory.</summary>
    /// <returns>The call that makes the change durable.</returns>
    private static Action Change(Random random, SimulatedDisk disk, LogFile file, LogContent content)
    {
        var index = random.NextInt64(content.Start.Index + 1, content.LastIndex + 2);
        if (random.Next(6) == 0)
        {
            var start = new LogRecord.Start(new LogPosition(index, random.Next(2)));
            var isRewritten = random.Next(2) == 0;
            content.Apply(start);
            return () =>
            {
                SnapshotFile.Write(disk, Folder, start.Snapshot, Image);
                if (!isRewritten || !file.TryRewrite(content.ToRecords()))
                {
                    file.Append([start]);
                }
            };
        }

        index = random.Next(4) == 0 ? index : content.LastIndex + 1;
        List<LogRecord> records =
        [
            new LogRecord.State(content.State with { Term = random.Next(), VotedFor = random.Next(3) }),
        ];
        for (var count = random.Next(3); count > 0; count--)
        {
            var payload = new byte[random.Next(2) == 0 ? random.Next(100) : random.Next(10_000)];
            random.NextBytes(payload);
            records.Add(new LogRecord.Entry(index++, new LogEntry(random.Next(2), payload)));
        }

        records.ForEach(content.Apply);
        var room = random.Next(2) * 20_000;
        return () =>
        {
            Assert.True(file.TryReserve(room));
            file.Append(records);
        };
    }
}
