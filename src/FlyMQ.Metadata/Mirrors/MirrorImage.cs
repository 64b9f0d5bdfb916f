using System.Collections.Immutable;
using FlyMQ.Metadata.Acls;

namespace FlyMQ.Metadata.Mirrors;

/// <summary>A live copy of another cluster's topics.</summary>
/// <param name="SourceClusterId">As the source's Metadata answers spell it. A source with another id is not read.</param>
public sealed record MirrorImage(Guid Id, string Name, string SourceClusterId, MirrorSettings Settings)
{
    // Every release has to count alike.
    private const int Overhead = 1000;
    private const int BytesOfEndedTopic = 150;
    private const int BytesOfSubject = 70;

    /// <summary>Rises with each update of the settings.</summary>
    public long Revision { get; init; }

    /// <summary>The mirror was promoted as a whole, and takes no new topics.</summary>
    public bool IsPromoted { get; init; }

    /// <summary>The topics whose <see cref="TopicImage.Mirror"/> names this mirror.</summary>
    public ImmutableSortedSet<Guid> TopicIds { get; init; } = [];

    /// <summary>The topics that it has had, by name. It does not create them again.</summary>
    public ImmutableSortedDictionary<string, MirrorEnd> Ended { get; init; } =
        ImmutableSortedDictionary.Create<string, MirrorEnd>(StringComparer.Ordinal);

    /// <summary>The access rules that it has created. One that is not in force was deleted here, and stays away.</summary>
    public ImmutableSortedSet<AclRule> Acls { get; init; } = [];

    /// <summary>Where the copies of promoted topics have ended, by name. The source should get no further.</summary>
    public ImmutableSortedDictionary<string, PromotedTopic> Promoted { get; init; } =
        ImmutableSortedDictionary.Create<string, PromotedTopic>(StringComparer.Ordinal);

    /// <summary>The subjects of the schema registry that follow its source. See <see cref="Schemas.FollowedSubjects"/>.</summary>
    public ImmutableSortedSet<string> Subjects { get; init; } =
        ImmutableSortedSet.Create<string>(StringComparer.Ordinal);

    public MirroredAccess Access { get; init; } = MirroredAccess.None;

    /// <summary>The state of the source that has the metadata which was taken from it. Null unless that tells its history.</summary>
    public HistoryMark? SourceMark { get; init; }

    /// <summary>The memory that it takes, about. It counts in <see cref="ClusterImage.ConfigBytes"/>.</summary>
    public long Bytes =>
        Overhead
        + Settings.Bytes
        + Access.Bytes
        + Subjects.Sum(name => BytesOfSubject + (sizeof(char) * (long)name.Length))
        + ((long)Ended.Count * BytesOfEndedTopic)
        + Promoted.Values.Sum(topic => topic.Bytes);

    /// <param name="image">The one that this mirror is of.</param>
    public List<TopicImage> TopicsIn(ClusterImage image) => [.. TopicIds.Select(id => image.TopicsById[id])];

    public MirrorImage Without(TopicImage topic, MirrorEnd end) =>
        this with
        {
            TopicIds = TopicIds.Remove(topic.Id),
            Ended = Ended.SetItem(topic.Name, end),
        };
}

/// <summary>What an operator says of a mirror.</summary>
/// <param name="SealedConnection">The settings of TLS and SASL, encrypted.</param>
public sealed record MirrorSettings(string Bootstrap, ImmutableArray<byte> SealedConnection, string TopicPattern)
{
    /// <summary>Null if no group's offsets are copied.</summary>
    public string? GroupPattern { get; init; }

    public bool CopiesAcls { get; init; }

    public bool CopiesQuotas { get; init; }

    public bool CopiesUsers { get; init; }

    public bool CopiesSchemas { get; init; }

    /// <summary>The registry that the schemas come from, without a password. Null if the source's brokers tell them.</summary>
    public string? RegistryUrl { get; init; }

    /// <summary>That registry's address and credentials, encrypted.</summary>
    public ImmutableArray<byte> SealedRegistry { get; init; } = [];

    public bool IsPaused { get; init; }

    /// <summary>For the whole cluster; 0 for no limit.</summary>
    public long ThrottleBytesPerSecond { get; init; }

    public long Bytes =>
        SealedConnection.Length
        + SealedRegistry.Length
        + (
            sizeof(char)
            * ((long)Bootstrap.Length + TopicPattern.Length + (GroupPattern?.Length ?? 0) + (RegistryUrl?.Length ?? 0))
        );
}

/// <summary>How a topic has left its mirror. The numbers are stored.</summary>
public enum MirrorEnd
{
    Promoted = 0,
    Deleted = 1,
}
