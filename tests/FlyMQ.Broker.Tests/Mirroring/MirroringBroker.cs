using System.Collections.Immutable;
using System.Net;
using FlyMQ.Broker.Limits;
using FlyMQ.Broker.Tests.Running;
using FlyMQ.Broker.Tiering;
using FlyMQ.Metadata.Commands;
using FlyMQ.Metadata.Mirrors;
using FlyMQ.Mirroring.Copying;
using FlyMQ.Mirroring.Source;
using FlyMQ.Partitions;
using FlyMQ.TestKit.Wire;
using FlyMQ.Tiering;
using MirrorSource = FlyMQ.Admin.Contracts.MirrorSource;

namespace FlyMQ.Broker.Tests.Mirroring;

/// <summary>A broker that can be a mirror's source or its target. Tests give it the commands of the mirror's controller.</summary>
internal sealed class MirroringBroker : TestBroker
{
    public const string Topic = "orders";

    private readonly Guid _mirrorId = Guid.NewGuid();

    public Partition Partition => Broker.Partitions.Find(Topic, 0)!;

    public MirroredTopic? Mark => Metadata.Image.Topics[Topic].Mirror;

    public MirrorFigures? Figures => Mirrors.Copying?.Figures().FirstOrDefault(figures => figures.Id.Partition == 0);

    private WorkLimits? Work { get; init; }

    public static async Task<MirroringBroker> StartAsync(WorkLimits? work = null)
    {
        var broker = new MirroringBroker { Work = work };
        await broker.InitializeAsync();
        return broker;
    }

    public static Task UntilAsync(Func<bool> condition, string what) =>
        Until.TrueAsync(() => Task.FromResult(condition()), what);

    public Task MirrorAsync(MirroringBroker source, params (string Name, string Value)[] configs)
    {
        var (image, topic) = (source.Metadata.Image, source.Metadata.Image.Topics[Topic]);
        return MirrorAsync(source.Address, image.ClusterIdText, topic.Id, topic.Partitions.Length, configs);
    }

    public Task MirrorAsync(ScriptedSource source, params (string Name, string Value)[] configs) =>
        MirrorAsync(source.Address, ScriptedSource.ClusterId, Guid.Empty, source.Second is null ? 1 : 2, configs);

    public async Task UpdateAsync(Func<MirrorSettings, MirrorSettings> change)
    {
        var mirror = Metadata.Image.Mirrors["old"];
        await CommitAsync(new UpdateMirror(Guid.NewGuid(), _mirrorId, mirror.Revision, change(mirror.Settings)));
    }

    /// <summary>Returns when no answer of the source is applied any more.</summary>
    public async Task PauseAsync()
    {
        await UpdateAsync(settings => settings with { IsPaused = true });
        await UntilAsync(() => Figures?.LagMs != 0, "the pause");
    }

    public Task ResumeAsync() => UpdateAsync(settings => settings with { IsPaused = false });

    public Task RetryAsync() => CommitAsync(new RetryMirroredTopics(Guid.NewGuid(), _mirrorId, [Topic]));

    public async Task PromoteAsync()
    {
        await CommitAsync(new PromoteMirroredTopics(Guid.NewGuid(), _mirrorId, [], IsWhole: true));
        await UntilAsync(() => Mark is null && Partition.Mirror is null, "the promotion");
    }

    public Task ReachesAsync(long end) =>
        UntilAsync(() => Figures is { LagMs: 0 } figures && figures.Copied == end, $"offset {end}");

    public Task FailsAsync(string error) =>
        UntilAsync(() => Figures?.Error?.Contains(error, StringComparison.Ordinal) == true, error);

    public async Task<MirrorStop> StopsAsync()
    {
        await UntilAsync(() => Mark![0].Stop is not null, "a stop");
        return Mark![0].Stop!;
    }

    private protected override NodeContext Change(NodeContext node) => node with { Work = Work ?? node.Work };

    private protected override TierSettings Change(TierSettings tiers) =>
        tiers with
        {
            NewStore = static () => new FlyMQ.TestKit.Stores.MemoryStore(),
            Options = new TieringOptions
            {
                MaxLagMs = 0,
                CatalogIntervalMs = 10,
                RoundMs = 10,
            },
        };

    private protected override BrokerSettings Change(BrokerSettings settings) =>
        settings with
        {
            Advertised = settings.Advertised.ToDictionary(each => each.Key, _ => ("127.0.0.1", (int?)null)),
        };

    protected override Storage.LogStoreOptions Change(Storage.LogStoreOptions options) =>
        options with
        {
            RetentionCheckIntervalMs = 20,
            Cleaner = options.Cleaner with { BackoffMs = 20 },
        };

    private async Task MirrorAsync(
        IPEndPoint at,
        string cluster,
        Guid topicId,
        int partitions,
        (string Name, string Value)[] configs
    )
    {
        var connection = new SourceSeal(null).Seal(new MirrorSource($"{at}"), Metadata.Image.Secret);
        await CommitAsync(new CreateMirror(Guid.NewGuid(), _mirrorId, "old", cluster, new($"{at}", connection, Topic)));
        var topic = new NewTopic(
            Guid.NewGuid(),
            Topic,
            IsInternal: false,
            [.. Enumerable.Repeat(ImmutableArray.Create(NodeId), partitions)],
            configs.ToImmutableSortedDictionary(config => config.Name, config => config.Value, StringComparer.Ordinal)
        );
        await CommitAsync(new CreateMirroredTopics(Guid.NewGuid(), _mirrorId, Batches.NowMs(), [new(topic, topicId)]));
    }

    private async Task CommitAsync(MetadataCommand command) =>
        Assert.Equal((Protocol.ErrorCode.None, null), (await Metadata.ProposeAsync(command)).OutcomeOf(0));
}
