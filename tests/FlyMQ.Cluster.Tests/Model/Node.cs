using FlyMQ.Base.Files;
using FlyMQ.Records;
using FlyMQ.TestKit.Disks;

namespace FlyMQ.Cluster.Tests.Model;

/// <summary>A machine with its disk and its latest broker process, and all that can be done to them.</summary>
internal sealed class Node(SimulatedCluster cluster, int id)
{
    public const string DataDir = "/data";
    public const long ReserveBytes = 64 << 20;
    public const long ClockJumpMs = 30L * 24 * 3600 * 1000;

    private readonly World _world = cluster.World;
    private (SimulatedDisk Disk, Guid DirectoryId)? _snapshot;

    public int Id => id;

    public SimulatedDisk Disk { get; private set; } = NewDisk(cluster.World);

    public Guid DirectoryId { get; private set; } = cluster.World.NewId();

    public BrokerProcess Process { get; private set; } = null!;

    public bool HasPower { get; private set; } = true;

    public bool IsRunning => Process is { IsAlive: true, IsPaused: false };

    /// <summary>Records were taken from the disk, and no process has finished its start since.</summary>
    public bool IsHarmed { get; set; }

    public bool HadFlippedBit { get; private set; }

    /// <summary>The journal's writer stands still.</summary>
    public bool HoldsFlushes { get; set; }

    /// <summary>No write ends: neither the journal's, nor the settler's, nor those of the metadata log.</summary>
    public bool DiskHangs { get; set; }

    /// <summary>Each flush of the journal takes so much longer.</summary>
    public int ExtraFlushMs { get; set; }

    /// <summary>The error of the time of day. The monotonic clock stays right.</summary>
    public long ClockOffsetMs
    {
        get;
        set => (field, HasHadWrongClock) = (value, HasHadWrongClock || value != 0);
    }

    public bool HasHadWrongClock { get; private set; }

    /// <summary>A backup is made when the process ends next.</summary>
    public bool CopiesFolderAtExit { get; set; }

    public bool HasSnapshot => _snapshot is not null;

    /// <summary>What <see cref="CrashAfter"/> has asked for.</summary>
    public bool CrashLosesPower { get; private set; }

    public void Start()
    {
        if (Process is not { IsAlive: true } && !cluster.IsLost)
        {
            StartProcess();
        }
    }

    public void Kill() => Process.Exit("is killed", losesPower: false);

    public void LosePower() => Process.Exit("loses power", losesPower: true);

    /// <summary>Ends the process in the middle of a change of the disk, after so many whole ones.</summary>
    public void CrashAfter(int changes, bool losesPower)
    {
        CrashLosesPower = losesPower;
        Disk.LosePowerAfter(changes);
    }

    public void OnExit(bool lostPower)
    {
        HasPower = !lostPower;
        if (CopiesFolderAtExit)
        {
            CopiesFolderAtExit = false;
            TakeSnapshot();
        }

        cluster.OnExit(this);
    }

    /// <summary>Another machine with an empty folder takes the node's id, while the former process lives on.</summary>
    public void Replace()
    {
        Wipe();
        StartProcess();
    }

    public void Wipe()
    {
        _world.Tell($"Node {id} gets an empty folder.");
        (Disk, DirectoryId, IsHarmed) = (NewDisk(_world), _world.NewId(), true);
    }

    public void TakeSnapshot()
    {
        _world.Tell($"Node {id}'s folder is copied.");
        _snapshot = (Disk.Copy(), DirectoryId);
    }

    public void RestoreSnapshot()
    {
        _world.Tell($"Node {id} gets the copy of its folder.");
        _world.Count(Happening.OldFolder);
        ((Disk, DirectoryId), _snapshot, IsHarmed) = (_snapshot!.Value, null, true);
        ForgetDeletions();
    }

    /// <summary>A recovery cannot tell that from a write that was torn, and drops it.</summary>
    public void FlipBitInLastJournalWrite()
    {
        if (Disk.LastDirectWrite is var (path, position) && Disk.FileExists(path))
        {
            _world.Tell($"Node {id}: a bit flips in the last write, at {position} of {path}.");
            _world.Count(Happening.DamagedJournal);
            IsHarmed = true;
            Disk.Damage(path, position + _world.Random.Next(100));
            ForgetDeletions();
        }
    }

    public void RemoveLog(int partition)
    {
        _world.Tell($"Node {id} loses the folder of partition {partition}.");
        IsHarmed = true;
        if (Disk.FolderExists(FolderOf(partition)))
        {
            Disk.DeleteFolder(FolderOf(partition));
            Disk.SyncFolder($"{DataDir}/topics");
        }
    }

    /// <summary>The files of a partition that hold something, in the order of their offsets.</summary>
    public string[] FilesOf(int partition, string extension) =>
        [
            .. Disk.Paths.Where(path =>
                path.StartsWith($"{FolderOf(partition)}/", StringComparison.Ordinal)
                && path.EndsWith(extension, StringComparison.Ordinal)
            ),
        ];

    public void FlipBit(string path)
    {
        _world.Tell($"Node {id}: a bit flips in {path}.");
        (IsHarmed, HadFlippedBit) = (true, true);
        var before = AtomicFile.Read(Disk, path);
        Disk.Damage(path);
        var position = before.AsSpan().CommonPrefixLength(AtomicFile.Read(Disk, path));
        // Kafka's checksum leaves out the base offset, so nothing shows that a batch has moved within a gap.
        if (cluster.Settings.Compaction is not null && BatchWithLowOffsetBits(before, position) is { } batch)
        {
            Disk.Damage(path, batch + RecordBatchHeader.CrcCoverageStart);
        }
    }

    /// <param name="lengthOf">Gets the file's bytes, and returns its new length.</param>
    public void Shorten(string path, Func<byte[], int> lengthOf)
    {
        IsHarmed = true;
        using var file = Disk.Open(path, FileOpenMode.Existing, FileAccessHint.Buffered);
        var bytes = new byte[file.Length];
        file.Read(bytes, 0);
        file.Truncate(lengthOf(bytes));
        file.Flush();
        _world.Tell($"Node {id}: {path} is shortened from {bytes.Length} to {file.Length} bytes.");
    }

    private static int? BatchWithLowOffsetBits(byte[] segment, int position)
    {
        var start = 0;
        while (RecordBatchHeader.TryRead(segment.AsSpan(start), out var header) && header.BatchLength > 0)
        {
            if (position - start < header.SizeInBytes)
            {
                return position - start is 6 or 7 ? start : null;
            }

            start += header.SizeInBytes;
        }

        return null;
    }

    private static SimulatedDisk NewDisk(World world)
    {
        var disk = new SimulatedDisk(world.Random);
        disk.CreateFolder(DataDir);
        return disk;
    }

    private static string FolderOf(int partition) => $"{DataDir}/topics/{SimulatedCluster.TopicName}-{partition}";

    // This log may still be the longest. Records that were deleted then come back, which is the safe side.
    private void ForgetDeletions() => Array.ForEach(cluster.Ledgers, ledger => ledger.DeletedBelow = default);

    private void StartProcess()
    {
        _world.Tell($"Node {id} starts.");
        HasPower = true;
        // A leader whose clock is behind from the start refuses records until it has heard another node.
        ClockOffsetMs = Math.Max(0, ClockOffsetMs);
        Process = new BrokerProcess(cluster, this);
        cluster.Processes.Add(Process);
    }
}
