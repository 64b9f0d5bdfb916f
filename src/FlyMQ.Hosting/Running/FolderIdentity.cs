using System.Globalization;
using System.Security.Cryptography;
using System.Text;
using FlyMQ.Base.Files;
using FlyMQ.Base.Text;
using FlyMQ.Metadata;
using FlyMQ.Metadata.Commands;
using FlyMQ.Observability.Process;
using FlyMQ.Protocol;
using FlyMQ.Storage;

namespace FlyMQ.Hosting.Running;

/// <summary>
/// The node and the cluster that a data folder belongs to, in Kafka's <c>meta.properties</c>. Under another node id the data could not be
/// read, and the cluster would list a broker that does not exist.
/// </summary>
public sealed class FolderIdentity
{
    public const string FileName = "meta.properties";
    private const string ClusterKey = "cluster.id", NodeKey = "node.id", DirectoryKey = "directory.id";

    private readonly IFiles _files;
    private readonly string _folder;
    private readonly int _nodeId;
    private readonly Guid? _clusterId;
    private readonly bool _hasTopics;
    private int? _version;
    // The version in the file; 0 if it has none.
    private int _format;
    private bool _isCluster;
    private Guid? _directoryId;

    private FolderIdentity(IFiles files, string folder, int nodeId, Guid? clusterId, bool hasTopics)
    {
        _files = files;
        _folder = folder;
        _nodeId = nodeId;
        _clusterId = clusterId;
        _hasTopics = hasTopics;
    }

    /// <summary>The cluster that the folder has belonged to; empty for a new folder.</summary>
    public Guid ClusterId => _clusterId ?? Guid.Empty;

    /// <summary>The folder has format 1 or 2, until <see cref="FoundAsync"/> has written its file.</summary>
    public bool IsUpgraded => _version < DataFormat.BeforeKept;

    /// <summary>Names this folder, and is new when it was wiped. It is durable once the cluster is founded or joined.</summary>
    public Guid DirectoryId { get; private init; }

    /// <summary>Before anything in the folder is changed.</summary>
    /// <param name="isCluster">A node of a cluster gets the metadata from the others if it has none.</param>
    /// <exception cref="StartException">The folder is another node's, or lacks what its topics need.</exception>
    public static FolderIdentity Check(IFiles files, string folder, int nodeId, bool isCluster = false)
    {
        ClusterRestore.RequireFinished(files, folder);
        var known = Read(files, folder);
        var version = DataFormat.Require(known, folder);
        if (known.TryGetValue(NodeKey, out var owner) && owner != nodeId.ToString(CultureInfo.InvariantCulture))
        {
            throw new StartException(
                $"The data folder {folder} belongs to node {owner} ({FileName}), and node.id is {nodeId}. Start it with node.id {owner}, or choose another folder with --data_dir.");
        }

        // Earlier versions wrote an id of zeros when the cluster could not be founded.
        Guid? clusterId = known.TryGetValue(ClusterKey, out var text) && KafkaUuid.TryParse(text, out var id) && id != Guid.Empty ? id : null;
        Guid? directoryId = known.TryGetValue(DirectoryKey, out text) && KafkaUuid.TryParse(text, out id) ? id : null;
        var identity = new FolderIdentity(files, folder, nodeId, clusterId, HasTopics(files, folder))
        {
            _version = int.TryParse(known.GetValueOrDefault(DataFormat.UpgradedKey), CultureInfo.InvariantCulture, out var earlier) ? earlier
                // Only format 2 has this file. An upgrade that writes one has marked the folder before.
                : version == DataFormat.Unmarked && files.FileExists(Path.Combine(folder, AdminUser.FileName)) ? DataFormat.Unmarked + 1
                : version,
            _format = version ?? 0,
            _isCluster = isCluster,
            _directoryId = directoryId,
            DirectoryId = directoryId ?? Guid.NewGuid(),
        };
        if (!isCluster && !identity.HasMetadata)
        {
            identity.RequireNoTopics();
        }

        return identity;
    }

    /// <summary>Gives a restored folder its file, so that no other node and no earlier release starts on it.</summary>
    public static void WriteNew(IFiles files, string folder, int nodeId, ClusterImage image)
    {
        var identity = new FolderIdentity(files, folder, nodeId, image.ClusterId, hasTopics: false) { DirectoryId = Guid.NewGuid() };
        identity.Write(identity.IdsOf(image), identity.FormatFor(image));
    }

    /// <summary>Gives a single node's folder of format 1 or 2 the current version, before its metadata is converted.</summary>
    /// <exception cref="StartException">The disk is full.</exception>
    public void MarkUpgrade()
    {
        if (_format >= DataFormat.BeforeKept || _isCluster || !HasMetadata)
        {
            return;
        }

        var ids = Read(_files, _folder).Where(pair => pair.Key is ClusterKey or NodeKey or DirectoryKey).Select(pair => $"{pair.Key}={pair.Value}\n");
        Write(string.Create(CultureInfo.InvariantCulture, $"{DataFormat.UpgradedKey}={_version ?? 0}\n{string.Concat(ids)}"), DataFormat.Current);
    }

    /// <summary>Gives the folder the current format, once no node can go back to an earlier release. Called after <see cref="FoundAsync"/>, by one thread at a time.</summary>
    /// <returns>True if the format on disk has kept batches. False also while the disk has no room for the mark, or no handle is left.</returns>
    /// <exception cref="IOException">The disk has failed.</exception>
    public bool TryMarkCurrent(ClusterImage image)
    {
        if (_format < FormatFor(image))
        {
            try
            {
                WriteFile(IdsOf(image), FormatFor(image));
            }
            catch (StorageShortageException)
            {
                // The earlier format serves until the next call.
                return false;
            }
        }

        return _format >= DataFormat.WithKept;
    }

    /// <summary>Only reads, so it may come before the folder is locked.</summary>
    /// <exception cref="StartException">The folder is Kafka's, or this binary does not know its format.</exception>
    public static void RequireKnownFormat(IFiles files, string folder)
    {
        KafkaFolder.Refuse(files, folder, ReadText(files, folder));
        DataFormat.Require(Read(files, folder), folder);
    }

    /// <summary>
    /// Whether this start creates the user admin: in a new cluster, and once in a cluster that was founded in format 1.
    /// Such a cluster has no secret, unless release cb406eff has run it since. Then it differs from one whose admin
    /// was deleted only by having no user and no file with admin's password.
    /// </summary>
    public bool NeedsAdmin(ClusterImage image) => image.ClusterId == Guid.Empty || (image.Users.IsEmpty && (image.Secret.IsEmpty || _version == DataFormat.Unmarked));

    /// <summary>
    /// The user admin, if this start creates it. A cluster that has a secret may once have had an admin with the
    /// configured password, who was deleted because it had leaked. So there it gets a new one.
    /// </summary>
    public AdminUser? CreateAdmin(ClusterImage image, string? configuredPassword) =>
        NeedsAdmin(image) ? AdminUser.Create(_folder, image.Secret.IsEmpty ? configuredPassword : null) : null;

    /// <summary>Once the metadata is loaded, and before the cluster is founded or told of this broker.</summary>
    /// <exception cref="StartException">The metadata is another cluster's, or does not know this node, or there is none.</exception>
    public void Require(ClusterImage image)
    {
        if (image.ClusterId == Guid.Empty && image.Brokers.IsEmpty)
        {
            RequireNoTopics();
            return;
        }

        if (_clusterId is { } clusterId && clusterId != image.ClusterId)
        {
            throw new StartException(
                $"The data folder {_folder} belongs to cluster {KafkaUuid.ToText(clusterId)} ({FileName}), and its metadata folder to cluster {image.ClusterIdText}. Restore both from one backup.");
        }

        if (!_isCluster && _clusterId is null && !image.Brokers.IsEmpty && image.BrokerOrNull(_nodeId) is null)
        {
            throw new StartException(
                $"The data folder {_folder} belongs to node {string.Join(" or ", image.Brokers.Keys)}, and node.id is {_nodeId}. Start it with that id, or choose another folder with --data_dir.");
        }
    }

    /// <summary>
    /// Founds the cluster if there is none yet: the one that the folder has belonged to, or a new one. Then writes the folder's file if it has none, or one of an earlier format. Both are durable when it returns.
    /// </summary>
    /// <param name="admin">The first user, if the cluster <see cref="NeedsAdmin"/>.</param>
    /// <exception cref="StartException">The metadata log did not take the cluster's id and features.</exception>
    public async Task FoundAsync(IMetadataQuorum metadata, CancellationToken cancellation, UserImage? admin = null)
    {
        if (admin is not null && metadata.Image.ClusterId != Guid.Empty)
        {
            // Before the secret and the folder's file, which tell the next start that this is done.
            await AdminUser.AddAsync(metadata, admin, cancellation);
        }

        var founding = new InitializeCluster(Guid.NewGuid(), _clusterId ?? Guid.NewGuid(), ClusterFeatures.Levels)
        {
            Secret = [.. RandomNumberGenerator.GetBytes(32)], Users = admin is null ? [] : [admin],
        };
        var result = _isCluster && IsFounded(metadata.Image) ? CommandResult.Ok : await metadata.ProposeAsync(founding, cancellation);
        while (_isCluster && result.Error == ErrorCode.RequestTimedOut)
        {
            // The others wait for this, however long they take to elect a leader.
            await metadata.ReadBarrierAsync(cancellation);
            result = await metadata.ProposeAsync(founding, cancellation);
        }

        // A single node has nobody to wait for.
        if (result.IsOk && !_isCluster && MetadataVersions.Of(metadata.Image) < MetadataVersions.Latest)
        {
            result = await metadata.ProposeAsync(new FinalizeMetadataVersion(Guid.NewGuid(), MetadataVersions.Latest), cancellation);
        }

        var image = metadata.Image;
        // A cluster that exists starts on a full disk too: only a running broker can delete topics.
        if (!result.IsOk && (image.ClusterId == Guid.Empty || result.Error != ErrorCode.KafkaStorageError))
        {
            throw new StartException($"The cluster's id and features cannot be written to {Path.Combine(_folder, "metadata")}: {result.Message}");
        }

        if (_clusterId is null || _directoryId is null || _version is null || IsUpgraded)
        {
            Write(IdsOf(image), FormatFor(image));
        }

        TryMarkCurrent(image);
    }

    private bool HasMetadata => Path.Combine(_folder, "metadata", "log") is var log && _files.FolderExists(log) && _files.List(log).Count > 0;

    private static bool IsFounded(ClusterImage image) => image.ClusterId != Guid.Empty && ClusterFeatures.Levels.Keys.All(image.Features.ContainsKey);

    private int FormatFor(ClusterImage image) =>
        Math.Max(_format, MetadataVersions.Of(image) >= MetadataVersions.DeadJobs ? DataFormat.Current : DataFormat.WithKept);

    private string IdsOf(ClusterImage image) =>
        string.Create(CultureInfo.InvariantCulture, $"{ClusterKey}={image.ClusterIdText}\n{NodeKey}={_nodeId}\n{DirectoryKey}={KafkaUuid.ToText(DirectoryId)}\n");

    private void WriteFile(string lines, int format)
    {
        var text = string.Create(CultureInfo.InvariantCulture, $"{DataFormat.VersionKey}={format}\n{DataFormat.WriterKey}={ProductVersion.Text}\n{lines}");
        AtomicFile.Write(_files, Path.Combine(_folder, FileName), Encoding.ASCII.GetBytes(text));
        _format = format;
    }

    private void Write(string lines, int format)
    {
        try
        {
            WriteFile(lines, format);
        }
        catch (StorageFullException e)
        {
            throw new StartException($"The disk of {_folder} is full. A new or upgraded folder needs room for {FileName}.", e);
        }
    }

    private void RequireNoTopics()
    {
        if (_hasTopics)
        {
            throw new StartException(
                $"The data folder {_folder} has topics and no metadata: {Path.Combine(_folder, "metadata")} is missing or empty. Restore it from the backup that the topics are from. Nothing was changed.");
        }
    }

    private static bool HasTopics(IFiles files, string folder) => LogFolderNames.In(files, Path.Combine(folder, "topics")).Any();

    private static Dictionary<string, string> Read(IFiles files, string folder) => ReadText(files, folder).Split('\n')
        .Select(line => line.Split('=', 2)).Where(pair => pair.Length == 2 && !pair[0].StartsWith('#'))
        .GroupBy(pair => pair[0].Trim(), StringComparer.Ordinal).ToDictionary(g => g.Key, g => g.Last()[1].Trim(), StringComparer.Ordinal);

    private static string ReadText(IFiles files, string folder)
    {
        var path = Path.Combine(folder, FileName);
        try
        {
            return files.FileExists(path) ? WrittenText.Decode(AtomicFile.Read(files, path))
                : files.FolderExists(path) ? throw new IOException("it is a folder")
                : "";
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            throw new StartException($"{path} cannot be read: {e.Message}. Let the broker's user read it, or restore it from a backup. Nothing was changed.", e);
        }
    }
}
