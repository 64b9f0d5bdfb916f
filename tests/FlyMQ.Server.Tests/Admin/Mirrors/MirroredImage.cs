using FlyMQ.Metadata;
using FlyMQ.Metadata.Commands;
using FlyMQ.Metadata.Mirrors;

namespace FlyMQ.Server.Tests.Admin.Mirrors;

/// <summary>The image of one node with the mirror <c>old</c>, which copies <c>orders.*</c>.</summary>
internal sealed class MirroredImage
{
    public static readonly Guid SourceId = Guid.NewGuid();

    public MirroredImage()
    {
        Apply(new InitializeCluster(Guid.NewGuid(), Guid.NewGuid(), ClusterFeatures.Levels));
        Apply(new RegisterBroker(Guid.NewGuid(), 1, Guid.NewGuid(), [], null, StartFenced: false));
        Apply(new CreateMirror(Guid.NewGuid(), Guid.NewGuid(), "old", "source", new("a:1", [], "orders.*|__.*")));
    }

    public ClusterImage Image { get; private set; } = ClusterImage.Empty;

    public MirrorImage Mirror => Image.Mirrors["old"];

    public TopicImage this[string topic] => Image.Topics[topic];

    public CommandResult Apply(MetadataCommand command)
    {
        (Image, var result) = MetadataStateMachine.Apply(Image, command);
        return result;
    }

    public MirroredImage WithMirrored(string name, int partitions = 1, params (string, string)[] configs)
    {
        var topic = new NewMirroredTopic(TopicOf(name, partitions, configs), SourceId);
        Apply(new CreateMirroredTopics(Guid.NewGuid(), Mirror.Id, NowMs: 0, [topic]));
        return this;
    }

    public MirroredImage WithOwn(string name)
    {
        Apply(new CreateTopics(Guid.NewGuid(), [TopicOf(name, 1, [])]));
        return this;
    }

    private static NewTopic TopicOf(string name, int partitions, (string Key, string Value)[] configs) =>
        new(
            Guid.NewGuid(),
            name,
            IsInternal: false,
            [.. Enumerable.Repeat(System.Collections.Immutable.ImmutableArray.Create(1), partitions)],
            ClusterImage.NoConfigs.AddRange(configs.Select(config => KeyValuePair.Create(config.Key, config.Value)))
        );
}
