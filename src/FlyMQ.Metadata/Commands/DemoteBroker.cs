using FlyMQ.Metadata.Encoding;

namespace FlyMQ.Metadata.Commands;

/// <summary>
/// Takes a broker with a slow disk out of every leadership and in-sync set that can do without it, or lets it return.
/// It may be repeated.
/// </summary>
public sealed record DemoteBroker(Guid Id, int BrokerId, long BrokerEpoch, bool IsDemoted) : MetadataCommand(Id)
{
    public override CommandType Type => CommandType.DemoteBroker;

    public override bool IsVital => true;

    /// <summary>Whether a demoted broker has a part that it could give up now, such as one in a new topic.</summary>
    public static bool IsNeededAgain(ClusterImage image, int broker) =>
        image.TopicsById.Values.Any(topic =>
            topic.Partitions.Any(p => !ReferenceEquals(new Leaderships(image, topic).Demote(p, broker), p))
        );

    internal override void Write(MetadataWriter writer)
    {
        writer.Int(BrokerId);
        writer.Int(BrokerEpoch);
        writer.Bool(IsDemoted);
    }

    internal static DemoteBroker Read(Guid id, ref MetadataReader reader) =>
        new(id, reader.Int32(), reader.Int(), reader.Bool());

    internal override CommandResult Apply(ImageEdit edit)
    {
        if (Registrations.Check(edit.Image, BrokerId, BrokerEpoch) is { } refusal)
        {
            return refusal;
        }

        if (edit.Image.Brokers[BrokerId] is var broker && broker.IsDemoted != IsDemoted)
        {
            edit.Put(broker with { IsDemoted = IsDemoted });
        }

        if (IsDemoted)
        {
            PartitionEdits.OfBroker(edit, BrokerId, (topic, partition) => topic.Demote(partition, BrokerId));
        }

        return CommandResult.Ok;
    }
}
