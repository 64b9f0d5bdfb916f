namespace FlyMQ.Cluster.Tests.Model;

/// <summary>The world's time, with timers that fire once, as steps of an actor.</summary>
internal sealed class ActorClock(Actor actor, Node node) : TimeProvider
{
    public override long TimestampFrequency => 1000;

    public override long GetTimestamp() => actor.World.NowMs;

    public override DateTimeOffset GetUtcNow() =>
        DateTimeOffset.FromUnixTimeMilliseconds(World.StartUnixMs + actor.World.NowMs + node.ClockOffsetMs);

    public override ITimer CreateTimer(TimerCallback callback, object? state, TimeSpan dueTime, TimeSpan period)
    {
        var timer = new Timer(actor, () => callback(state));
        timer.Change(dueTime, period);
        return timer;
    }

    private sealed class Timer(Actor actor, Action fire) : ITimer
    {
        private int _settings;

        public bool Change(TimeSpan dueTime, TimeSpan period)
        {
            Assert.Equal(Timeout.InfiniteTimeSpan, period);
            var setting = ++_settings;
            if (dueTime != Timeout.InfiniteTimeSpan)
            {
                actor.After((long)dueTime.TotalMilliseconds, () => FireUnlessChanged(setting));
            }

            return true;
        }

        public void Dispose() => _settings++;

        public ValueTask DisposeAsync()
        {
            Dispose();
            return ValueTask.CompletedTask;
        }

        private void FireUnlessChanged(int setting)
        {
            if (setting == _settings)
            {
                fire();
            }
        }
    }
}
