using FlyMQ.Base.Files;
using FlyMQ.Security.Audit;
using FlyMQ.Security.Audit.Reading;
using FlyMQ.Security.Audit.Writing;
using Microsoft.Extensions.Time.Testing;

namespace FlyMQ.Security.Tests.Audit;

/// <summary>A machine that starts with its clock in 1970, and gets the time a little later.</summary>
public sealed class WrongClockTests : IDisposable
{
    private static readonly DateTimeOffset Today = new(2026, 3, 1, 12, 0, 0, TimeSpan.Zero);

    private readonly TrailFolder _folder = new();

    public WrongClockTests()
    {
        Append(Today, "fresh");
        Append(DateTimeOffset.UnixEpoch, "at-the-start");
        Append(Today.AddHours(1), "later");
    }

    public void Dispose() => _folder.Dispose();

    [Fact]
    public void Archives_age_by_their_events()
    {
        Assert.Equal(0, ExpiredThrough(Today.AddDays(364)));
        Assert.Equal(4, ExpiredThrough(Today.AddDays(366)));
    }

    [Fact]
    public void An_archive_that_a_release_has_named_by_the_wrong_clock_ages_by_its_events_too()
    {
        var first = TrailFiles.InOrder(OsFiles.Instance, _folder.Options.Folder)[0];
        var name = TrailNames.Archive(DateTimeOffset.UnixEpoch, lastSeq: 2, attempt: 0);
        File.Move(first, Path.Combine(_folder.Options.Folder, name), overwrite: true);

        Archives_age_by_their_events();
    }

    [Fact]
    public void A_query_by_time_finds_the_events_from_before_the_start()
    {
        var found = AuditReader.All(
            OsFiles.Instance,
            _folder.Options.Folder,
            new AuditQuery { Start = Today.AddHours(-1) }
        );

        Assert.Equal(["Topic:fresh", "Topic:later"], found.Select(record => record.Resource));
    }

    private long ExpiredThrough(DateTimeOffset now) =>
        new TrailArchives(OsFiles.Instance, _folder.Options, new FakeTimeProvider(now)).Expired().LastSeq;

    private void Append(DateTimeOffset now, string topic)
    {
        var time = new FakeTimeProvider(now);
        using var writer = _folder.Writer(time);
        writer.Append(TrailFolder.Entries(time, topic));
        writer.Sign();
    }
}
