using FlyMQ.Base.Files;
using FlyMQ.Records;
using FlyMQ.Storage;
using FlyMQ.TestKit.Disks;

namespace FlyMQ.Simulation.Compaction;

/// <summary>A segment that comes back uncleaned would have its aborted records taken for committed.</summary>
public sealed class ReturningSegmentTests
{
    private CompactedLog _log = new();

    private string FirstSegment =>
        _log.Disk.Paths.Single(path => path.EndsWith($"/{0:D20}.log", StringComparison.Ordinal));

    [Fact]
    public async Task A_deletion_that_a_power_loss_undoes_leaves_no_aborted_record_in_the_cleaned_part()
    {
        var undone = 0;
        for (var seed = 0; seed < 8; seed++)
        {
            _log = new CompactedLog(disk: new SimulatedDisk(new Random(seed)), sync: SyncMode.None);
            WriteAborted();
            await _log.Log.AdvanceStartOffsetAsync(new Offset(3));
            _log.CleanOnce();

            _log.Restart();
            _log.Write("|", "z=1");

            undone += _log.Log.StartOffset == Offset.Zero ? 1 : 0;
            Assert.Equal("Abort y=1 z=0 z=1", _log.Clean());
        }

        Assert.NotEqual(0, undone);
    }

    [Theory, InlineData(false), InlineData(true)]
    public void A_missing_segment_has_to_come_back_as_it_was(bool isFromBeforeCleaning)
    {
        WriteAborted();
        var path = FirstSegment;
        var uncleaned = AtomicFile.Read(_log.Disk, path);
        Assert.Equal("Abort y=1 z=0", _log.Clean());
        var cleaned = AtomicFile.Read(_log.Disk, path);
        RestartWith(path, bytes: null);
        Assert.Contains("is missing", _log.Log.FenceReason);

        var wrong = isFromBeforeCleaning ? uncleaned : cleaned[..RecordBatchHeader.Size];
        for (var start = 0; start < 2; start++)
        {
            RestartWith(path, wrong);
            Assert.Contains(isFromBeforeCleaning ? "from before" : "ends at byte 61", _log.Log.FenceReason);
        }

        if (isFromBeforeCleaning)
        {
            var read = _log.Log.Read(Offset.Zero, _log.Log.EndOffset, maxBytes: 1000, atLeastOneBatch: true);
            Assert.Equal((LogFault.Fenced, null), (read.Fault, read.Records));
        }

        RestartWith(path, cleaned);
        Assert.Equal((null, "Abort y=1 z=0"), (_log.Log.FenceReason, _log.Text));
    }

    private void WriteAborted()
    {
        _log.WriteAs(7, "x=aborted", $"x={new string('a', 300)}");
        _log.Write("y=0", "|");
        _log.WriteAs(7, "Abort");
        _log.Write("y=1", "|", "z=0");
        _log.Store.CheckpointOnce();
    }

    private void RestartWith(string path, byte[]? bytes)
    {
        _log.Store.CheckpointOnce();
        _log.Disk.Kill();
        if (_log.Disk.FileExists(path))
        {
            _log.Disk.Delete(path);
        }

        if (bytes is not null)
        {
            using var file = ((IFiles)_log.Disk).Open(path, FileOpenMode.CreateNew);
            file.Write(bytes, 0);
        }

        _log.Open();
    }
}
