using FlyMQ.Broker.Requests;

namespace FlyMQ.Broker.Tests.Data;

public sealed class ReplicationWindowTests
{
    private const int Request = 1 << 20;

    private readonly ReplicationWindow _window = new();
    private TimeSpan _now;

    [Fact]
    public void A_fast_link_gets_the_largest_window_within_ten_round_trips() =>
        Assert.Equal([1, 1, 1, 2, 3, 4, 6, 9, 14, 16, 16], Rounds(11, _ => 0.001));

    [Fact]
    public void A_slow_link_is_given_about_a_second_of_work() =>
        Assert.Equal(2, Rounds(50, requests => requests * 0.5).Max());

    [Fact]
    public void The_window_closes_when_the_link_becomes_slow()
    {
        Rounds(20, _ => 0.001);

        Assert.Equal([16, 9, 5, 3], Rounds(4, requests => requests * 0.5));
    }

    [Fact]
    public void A_rest_brings_the_smallest_window_back()
    {
        Rounds(20, _ => 0.001);
        _now += TimeSpan.FromSeconds(5);

        Assert.Equal([1], Rounds(1, _ => 0.001));
    }

    [Fact]
    public void Requests_that_fail_quickly_widen_nothing() =>
        Assert.Equal(1, Rounds(20, _ => 0.001, replicatedBytes: 0).Max());

    /// <returns>The requests that fit in each round. All of a round are answered together, after its seconds.</returns>
    private List<int> Rounds(int rounds, Func<int, double> secondsOf, int replicatedBytes = Request)
    {
        List<int> fitted = [];
        while (fitted.Count < rounds)
        {
            var requests = 0;
            Task room;
            for (; (room = _window.WaitForRoomAsync()).IsCompleted && requests < 100; requests++)
            {
                _window.Add(Request, _now);
            }

            _now += TimeSpan.FromSeconds(secondsOf(requests));
            _window.Remove(requests * Request, requests * replicatedBytes, _now);
            Assert.True(room.IsCompleted);
            fitted.Add(requests);
        }

        return fitted;
    }
}
