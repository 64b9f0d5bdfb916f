using System.Globalization;
using FlyMQ.Broker.Groups;
using FlyMQ.Broker.Limits;
using FlyMQ.Hosting.Options;
using FlyMQ.Partitions;

namespace FlyMQ.Server.Tests.Options;

public sealed class LimitsPageTests
{
    /// <summary>The rows of docs/limits.md that follow the memory.</summary>
    private static readonly (string Name, Func<long, long> Limit)[] Rows =
    [
        ("partitions", memory => new StateLimits(memory).Image.Partitions),
        ("MiB of configurations, users, quotas and schemas", memory => new StateLimits(memory).Image.ConfigBytes >> 20),
        ("MiB of access rules, about 2,500 ordinary ones each", memory => Work(memory).AclBytes >> 20),
        ("segments", memory =>
            new StateLimits(memory).Limit(new Storage.LogStoreOptions { DataDir = "" }).SmallSegments
        ),
        ("KiB of unused member ids in each of 50 partitions of `__consumer_offsets`", memory =>
            new StateLimits(memory).Limit(new CoordinatorOptions()).Groups.UnusedBytes >> 10
        ),
        ("positions of groups whose lag in time is known", memory => Work(memory).LagPositions),
        ("pairs of a group and a topic with their own counters", memory =>
            new StateLimits(memory).Limit(MeasuringLimits.None).MaxPairs
        ),
        ("idempotent producers, counted once in each partition", memory => new StateLimits(memory).ProducersOfNode),
        ("idempotent producers that each partition accepts in any case", memory =>
            new StateLimits(memory).Limit(new Partitions.ProducerOptions()).SureProducers
        ),
        ("idle connections, by default; a fifth as many with TLS", memory => Work(memory).ConnectionBytes / (24 << 10)),
        ("MiB for the objects of produces with over 40 partitions", memory => (Work(memory).ConnectionBytes / 2) >> 20),
        ("partitions in all fetch sessions", memory => Work(memory).SessionPartitions),
        ("MiB of one answer, without its records", memory => Work(memory).AnswerBytes >> 20),
        ("Mi characters in an answer to DescribeConfigs, CreateTopics or DeleteAcls", memory =>
            Work(memory).AnswerTextLength >> 20
        ),
        ("MiB of one address's requests that wait for the group coordinator", memory =>
            Work(memory).GroupBacklogBytes >> 20
        ),
        ("MiB of changes that wait for the audit trail", memory =>
            new StateLimits(memory).Limit(new Security.Audit.AuditOptions { Folder = "" }).WaitingChangeBytes >> 20
        ),
        ("elements in all arrays of a request", memory => Work(memory).RequestElements),
        ("MiB of a decompressed batch", memory => Work(memory).OpenedBytes >> 20),
        ("MiB that a batch may grow to when the broker compresses it anew", memory =>
            Work(memory).RewrittenBytes >> 20
        ),
    ];

    [Fact]
    public void The_page_has_the_limits_of_a_small_and_of_a_larger_broker()
    {
        var page = File.ReadAllText(Path.Combine(Repository.Root, "docs", "limits.md"));
        Assert.Contains(
            $"| limit | with {MemoryDefaults.SmallestBytes >> 20} MiB | with 4 GiB |",
            page,
            StringComparison.Ordinal
        );
        foreach (var (name, limit) in Rows)
        {
            var row = string.Create(
                CultureInfo.InvariantCulture,
                $"\n| {name} | {limit(MemoryDefaults.SmallestBytes):N0} | {limit(4L << 30):N0} |"
            );
            Assert.Contains(row, page, StringComparison.Ordinal);
        }
    }

    private static WorkLimits Work(long memory) => new(memory, Cores: 2);
}
