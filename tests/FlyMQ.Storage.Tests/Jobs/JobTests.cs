using System.Threading.Channels;
using FlyMQ.Base.Jobs;
using Microsoft.Extensions.Time.Testing;

namespace FlyMQ.Storage.Tests.Jobs;

public sealed class JobTests
{
    private static readonly TimeSpan Minute = TimeSpan.FromMinutes(1);

    private readonly FakeTimeProvider _time = new();
    private readonly List<string> _logged = [];
    private readonly List<string> _stops = [];
    private readonly JobBoard _jobs;

    public JobTests() => _jobs = new(_time, (name, error) => _logged.Add($"{name}: {error.Message}"), _stops.Add);

    [Fact]
    public async Task The_stop_cancels_a_loop_and_waits_for_it()
    {
        var (cancelled, tidied) = (new TaskCompletionSource(), new TaskCompletionSource());
        var job = _jobs.New("sweep");
        job.Start(async _ =>
        {
            try
            {
                await job.PauseAsync(Minute);
            }
            finally
            {
                cancelled.SetResult();
                await tidied.Task;
            }
        });

        var stopped = job.DisposeAsync().AsTask();
        await cancelled.Task.WaitAsync(Minute);
        await Assert.ThrowsAsync<TimeoutException>(() => stopped.WaitAsync(TimeSpan.FromMilliseconds(50)));
        tidied.SetResult();
        await stopped;

        Assert.Empty(_logged);
        Assert.Empty(_jobs.Failed);
    }

    [Fact]
    public async Task A_loop_that_comes_after_the_stop_does_not_run()
    {
        var job = _jobs.New("sweep");
        await job.DisposeAsync();

        job.Start(_ => throw new InvalidOperationException("It ran."));
        await job.DisposeAsync();

        Assert.Empty(_logged);
    }

    [Fact]
    public async Task A_failed_loop_is_logged_and_listed_by_its_name()
    {
        await using var job = _jobs.New("sweep");

        job.Start("second half", _ => throw new InvalidOperationException("A defect."));
        await job.EndedAsync();
        job.Start(_ => throw new OperationCanceledException("Not by the stop."));
        await job.EndedAsync();

        Assert.Equal(["sweep: second half: A defect.", "sweep: Not by the stop."], _logged);
        Assert.Equal(["sweep", "sweep: second half"], _jobs.Failed);
        Assert.Empty(_stops);
    }

    [Fact]
    public async Task A_failed_vital_loop_stops_the_broker()
    {
        await using var job = _jobs.NewVital("heartbeat");

        job.Start(_ => throw new InvalidOperationException("A defect."));
        await job.EndedAsync();

        Assert.StartsWith(
            "The job \"heartbeat\" has failed: System.InvalidOperationException: A defect.",
            Assert.Single(_stops),
            StringComparison.Ordinal
        );
    }

    [Theory]
    [InlineData(false, new[] { 1, 2 })]
    [InlineData(true, new[] { 0, 1, 2 })]
    public async Task Rounds_are_repeated_by_the_clock_of_the_board(bool beginsNow, int[] minutes)
    {
        var (rounds, began) = (Channel.CreateUnbounded<TimeSpan>(), _time.GetTimestamp());
        var job = _jobs.New("sweep");
        job.Repeat(
            Minute,
            stopping => rounds.Writer.WriteAsync(_time.GetElapsedTime(began), stopping).AsTask(),
            beginsNow
        );

        foreach (var minute in minutes)
        {
            _time.Advance(minute == 0 ? TimeSpan.Zero : Minute);
            Assert.Equal(minute * Minute, await rounds.Reader.ReadAsync().AsTask().WaitAsync(Minute));
        }

        await job.DisposeAsync();
        Assert.Equal(0, rounds.Reader.Count);
    }
}
