using System.Collections.Immutable;
using FlyMQ.Metadata.Encoding;
using FlyMQ.Metadata.Mirrors;
using FlyMQ.Protocol;

namespace FlyMQ.Metadata.Commands;

/// <summary>
/// A broker process announces itself (KIP-631) and is given its epoch (<see cref="CommandResult.Value"/>). A new incarnation ends the
/// leaderships of the one before: what a broker had in memory died with it, so each of its partitions gets a new leader epoch.
/// </summary>
/// <param name="StartFenced">False where the process is ready at once, as a node that is its own quorum: its partitions then have it as leader again.</param>
public sealed record RegisterBroker(
    Guid Id,
    int BrokerId,
    Guid IncarnationId,
    ImmutableArray<BrokerEndpoint> Endpoints,
    string? Rack,
    bool StartFenced) : MetadataCommand(Id)
{
    /// <inheritdoc cref="BrokerImage.DirectoryId"/>
    public Guid DirectoryId { get; init; }

    /// <inheritdoc cref="BrokerImage.MinInSyncReplicas"/>
    public int MinInSyncReplicas { get; init; }

    /// <summary>
    /// The last process did not stop cleanly. Below <see cref="MetadataVersions.ComparedLogs"/> this was said only if it acknowledged records before it flushed them (<c>storage.sync</c>).
    /// </summary>
    public bool MayHaveLostRecords { get; init; }

    /// <summary>See <see cref="BrokerImage.Address"/>.</summary>
    public string? Address { get; init; }

    public override CommandType Type => CommandType.RegisterBroker;

    public override bool IsVital => true;

    internal override void Write(MetadataWriter writer)
    {
        writer.Int(BrokerId);
        writer.Uuid(IncarnationId);
        writer.List(Endpoints, Structures.Endpoint);
        writer.Text(Rack);
        writer.Bool(StartFenced);
        if (DirectoryId != Guid.Empty || MinInSyncReplicas != 0 || MayHaveLostRecords || Address is not null)
        {
            writer.Uuid(DirectoryId);
            writer.Int(MinInSyncReplicas);
            writer.Bool(MayHaveLostRecords);
        }

        if (Address is not null)
        {
            writer.Text(Address);
        }
    }

    internal static RegisterBroker Read(Guid id, ref MetadataReader reader) =>
        new(id, reader.Int32(), reader.Uuid(), reader.List(Structures.ReadEndpoint), reader.TextOrNull(), reader.Bool())
        {
            DirectoryId = reader.Uuid(), MinInSyncReplicas = reader.Int32(), MayHaveLostRecords = reader.Bool(), Address = reader.TextOrNull(),
        };

    internal override CommandResult Apply(ImageEdit edit)
    {
        if (BrokerId < 0)
        {
            return new CommandResult(ErrorCode.InvalidRegistration, $"Broker id {BrokerId} is negative.");
        }

        var previous = edit.Image.BrokerOrNull(BrokerId);
        if (Address is not null && previous?.HasReplaced(DirectoryId, Address) == true)
        {
            return new CommandResult(ErrorCode.InvalidRegistration, $"Node {BrokerId} was replaced by the one at {previous.Address}, and its old data folder cannot come back.");
        }

        var sameLife = previous?.IncarnationId == IncarnationId;
        var epoch = sameLife ? previous!.Epoch : edit.Image.Version;
        var comparesLogs = MetadataVersions.Of(edit.Image) >= MetadataVersions.ComparedLogs;
        if (!sameLife)
        {
            ClusterHistory.BeginRun(edit, Id, continues: true);
        }

        if (previous is not null && !sameLife)
        {
            edit.Put(previous with { Fenced = true });
            if (MayHaveLostRecords && comparesLogs)
            {
                PartitionEdits.OfBroker(edit, BrokerId, (topic, partition) => topic.Doubt(partition, BrokerId));
            }

            Leaderships.Leave(edit, BrokerId);
        }

        // A broker that was unregistered may come back with any folder.
        if (DirectoryId != Guid.Empty && (previous is null || (previous.DirectoryId != Guid.Empty && previous.DirectoryId != DirectoryId)))
        {
            PartitionEdits.OfBroker(edit, BrokerId, (topic, partition) => topic.Lose(partition, BrokerId));
        }
        else if (MayHaveLostRecords && !sameLife && !comparesLogs)
        {
            // The last replica that may lead stays, because no other has more.
            PartitionEdits.OfBroker(edit, BrokerId, (topic, partition) =>
                Leaderships.MayLead(partition, BrokerId) && partition.Isr.Length + partition.Eligible.Length > 1 ? topic.Disqualify(partition, BrokerId) : partition);
        }

        edit.Put(new BrokerImage(BrokerId, epoch, IncarnationId, Endpoints, Rack, sameLife ? previous!.Fenced : StartFenced, InControlledShutdown: false)
        {
            DirectoryId = DirectoryId, MinInSyncReplicas = MinInSyncReplicas, Address = Address, Generation = sameLife ? previous!.Generation : 0,
            FormerDirectoryId = Address is null || previous is null ? Guid.Empty : previous.DirectoryId == DirectoryId ? previous.FormerDirectoryId : previous.DirectoryId,
        });
        Leaderships.Return(edit, BrokerId);
        return CommandResult.Ok with { Value = epoch, ChangedMembership = StartFenced && !sameLife && previous is { IsActive: true } };
    }
}
