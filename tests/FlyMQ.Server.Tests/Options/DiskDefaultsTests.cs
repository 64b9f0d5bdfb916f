using FlyMQ.Hosting.Options;

namespace FlyMQ.Server.Tests.Options;

public sealed class DiskDefaultsTests
{
    [Theory]
    [InlineData(8, 1, 1)]
    [InlineData(800, 50, 12)]
    [InlineData(16_384, 1024, 64)]
    [InlineData(1_000_000, 10_240, 64)]
    public void The_audit_trail_gets_a_sixteenth_of_a_small_disk(long diskMib, long retentionMib, long rotateMib)
    {
        var audit = OptionsLoader.Load([new("data_dir", "/data")], [], null, diskBytesOf: folder => folder == "/data/audit" ? diskMib << 20 : null).Options!.Audit;

        Assert.Equal((retentionMib << 20, rotateMib << 20), (audit.RetentionBytes, audit.RotateBytes));
    }

    [Theory]
    [InlineData(256, 32, 8, "33554432")]
    [InlineData(1_000_000, 512, 64, null)]
    public void The_reserve_the_journal_and_segments_leave_room_on_a_small_disk(long diskMib, long reserveMib, int journalFileMib, string? segmentBytes)
    {
        var options = OptionsLoader.Load([], [], null, diskBytesOf: _ => diskMib << 20).Options!;

        Assert.Equal((reserveMib << 20, journalFileMib << 20), (options.Storage.MinFreeBytes, options.Storage.JournalFileBytes));
        Assert.Equal(segmentBytes, options.KafkaBrokerConfigs.GetValueOrDefault("log.segment.bytes"));
    }

    [Fact]
    public void The_operators_retention_holds_on_any_disk() =>
        Assert.Equal(10L << 30, OptionsLoader.Load([new("audit.retention_bytes", $"{10L << 30}")], [], null, diskBytesOf: _ => 1 << 30).Options!.Audit.RetentionBytes);
}
