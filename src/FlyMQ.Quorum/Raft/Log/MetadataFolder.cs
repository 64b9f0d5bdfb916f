using FlyMQ.Base.Files;
using FlyMQ.Metadata;
using FlyMQ.Metadata.Encoding;
using Microsoft.Extensions.Logging.Abstractions;

namespace FlyMQ.Quorum.Raft.Log;

/// <summary>Opens the folder of the metadata: a new one, an earlier release's, or one that a crash has left.</summary>
internal sealed class MetadataFolder(RaftOptions options, MetadataEvents events)
{
    public const string DamagedSuffix = ".damaged";

    private readonly IFiles _files = options.Files;
    private readonly string _folder = Path.TrimEndingDirectorySeparator(options.Folder);

    /// <param name="Image">The image at the start of the log.</param>
    public sealed record Opened(LogFile File, LogContent Content, ClusterImage Image, long SnapshotBytes);

    /// <exception cref="InvalidDataException">A single node's metadata is damaged.</exception>
    /// <exception cref="ClusterFormationException">The folder belongs to another quorum.</exception>
    public Opened Open()
    {
        try
        {
            return Recover();
        }
        catch (LogDamagedException damage) when (options.VoterIds.Length == 1)
        {
            throw new InvalidDataException(
                $"The metadata is damaged: {damage.Message}. Restore the data folder from a backup.",
                damage
            );
        }
        catch (LogDamagedException damage)
        {
            var aside = _folder + DamagedSuffix;
            _files.DeleteFolder(aside);
            _files.MoveFolder(_folder, aside);
            _files.SyncFolder(Path.GetDirectoryName(Path.GetFullPath(_folder))!);
            events.SetAside(damage.Message, aside);
            return Recover();
        }
    }

    /// <summary>Opens the folder of whatever quorum. Nothing is created, converted or set aside.</summary>
    /// <exception cref="InvalidDataException">The metadata is missing or damaged.</exception>
    public static Opened OpenAsItIs(RaftOptions options)
    {
        try
        {
            return Path.Combine(options.Folder, LogFile.Name) is var log && options.Files.FileExists(log)
                ? new MetadataFolder(options, new MetadataEvents(NullLogger.Instance)).Read(mustBeOwn: false)
                : throw new LogDamagedException(log, "is missing");
        }
        catch (LogDamagedException damage)
        {
            throw new InvalidDataException($"The metadata cannot be read: {damage.Message}.", damage);
        }
    }

    private VoterState NewState() =>
        options.VoterIds is [_]
            ? new VoterState(options.VoterIds) { Term = 1, IsVoter = true }
            : new VoterState(options.VoterIds) { ClusterId = options.ClusterId };

    private Opened Recover()
    {
        _files.CreateFolder(_folder);
        var paged = new PagedLog(_files, _folder);
        var log = Path.Combine(_folder, LogFile.Name);
        if (paged.IsInUse)
        {
            Import(paged);
        }
        else if (_files.FileExists(log))
        {
            // A killed process may have renamed a file without flushing its name.
            _files.SyncFolder(_folder);
        }
        else if (paged.IsRetired || _files.FileExists(Path.Combine(_folder, SnapshotFile.Name)))
        {
            throw new LogDamagedException(log, "is missing");
        }
        else
        {
            LogFile.Create(_files, _folder, [new LogRecord.State(NewState())]);
        }

        paged.Retire();
        _files.Delete(log + ".tmp");
        _files.Delete(Path.Combine(_folder, SnapshotFile.Unfinished));
        return Read(mustBeOwn: true);
    }

    private Opened Read(bool mustBeOwn)
    {
        var content = new LogContent(NewState());
        var file = LogFile.Open(_files, _folder, content);
        try
        {
            if (mustBeOwn)
            {
                RequireOwn(content.State);
            }

            return WithSnapshot(file, content);
        }
        catch
        {
            file.Dispose();
            throw;
        }
    }

    private Opened WithSnapshot(LogFile file, LogContent content)
    {
        var (position, bytes) = SnapshotFile.Read(_files, _folder) ?? default;
        if (position.Index < content.Start.Index)
        {
            var path = Path.Combine(_folder, SnapshotFile.Name);
            throw new LogDamagedException(path, $"is missing or too old: the log begins at {content.Start.Index + 1}");
        }

        if (bytes.IsEmpty)
        {
            return new Opened(file, content, ClusterImage.Empty, 0);
        }

        var image = ImageCodec.Decode(bytes.Span);
        MetadataVersions.RequireKnown(image);
        if (position.Index > content.Start.Index)
        {
            // The last process ended between the snapshot and the log's record of it.
            var start = new LogRecord.Start(position);
            content.Apply(start);
            file.Append([start]);
        }

        events.SnapshotLoaded(SnapshotFile.Name, bytes.Length, image);
        return new Opened(file, content, image, bytes.Length);
    }

    // The old files stay as they are until the caller retires them, so after a crash the import begins again.
    private void Import(PagedLog paged)
    {
        // A single node never had an election.
        var state =
            paged.Term == 0
                ? new VoterState([options.NodeId]) { Term = 1, IsVoter = true }
                : new VoterState(options.VoterIds)
                {
                    Term = paged.Term,
                    VotedFor = options.NodeId,
                    IsVoter = true,
                };
        RequireOwn(state);
        if (state.IsAlone && options.VoterIds.Length > 1)
        {
            throw new ClusterFormationException(
                $"The folder {_folder} holds the metadata of a single node of an earlier release. Start it once without "
                    + "cluster.nodes, which upgrades it. Stop it when it is ready, and then start it with cluster.nodes."
            );
        }

        var (position, image) = paged.ReadSnapshot() ?? default;
        List<LogRecord> records =
        [
            new LogRecord.State(state),
            new LogRecord.Start(position),
            .. paged.ReadEntriesAfter(position.Index),
        ];
        try
        {
            _files.Delete(Path.Combine(_folder, SnapshotFile.Name));
            if (image is not null)
            {
                _ = ImageCodec.Decode(image);
                SnapshotFile.Write(_files, _folder, position, image);
            }

            LogFile.Create(_files, _folder, records);
            paged.Retire();
        }
        catch (StorageFullException full)
        {
            var bytes = (image?.Length ?? 0L) + records.Sum(record => (long)record.MaxBytes);
            throw new StorageFullException(
                $"The disk is full: converting the metadata in {_folder} to data format 3 needs {(bytes >> 20) + 1} MiB. "
                    + "Make room and start again. Nothing is lost.",
                full
            );
        }

        events.Imported(_folder, records.Count - 2);
    }

    private void RequireOwn(VoterState state)
    {
        var (known, given) = (string.Join(", ", state.Voters), string.Join(", ", options.VoterIds));
        var refusal = (state.IsAlone, options.VoterIds is [_]) switch
        {
            (true, true) => null,
            (true, false) when options.IsObserver => "holds the metadata of a single node, which can only grow into a "
                + $"cluster as one of its voters. Name node {options.NodeId} in cluster.nodes, or give it an empty data folder.",
            (true, false) => null,
            (false, true) => $"belongs to a cluster of the nodes {known}. Start it with that cluster's cluster.nodes.",
            _ when known != given => $"belongs to a cluster of the nodes {known}, and cluster.nodes names {given}. "
                + "Voters cannot be added or removed.",
            _ when state.ClusterId != Guid.Empty
                    && options.ClusterId != Guid.Empty
                    && state.ClusterId != options.ClusterId =>
                $"belongs to cluster {KafkaUuid.ToText(state.ClusterId)}, and the rest of the data folder to cluster "
                    + $"{KafkaUuid.ToText(options.ClusterId)}. Give this node an empty data folder.",
            _ => null,
        };
        if (refusal is not null)
        {
            throw new ClusterFormationException($"The folder {_folder} {refusal}");
        }
    }
}
