using FlyMQ.Partitions.Follower;
using FlyMQ.Partitions.Replication;

namespace FlyMQ.Cluster.Tests;

public class AnswerSizeTests
{
    private readonly AnswerSize _size = new();

    [Fact]
    public void Answers_grow_to_the_full_size_on_a_fast_link()
    {
        CatchUp(bytesPerSecond: 100_000_000, answers: ReplicaFetchHead.MaxHalvings);

        Assert.Equal(0, _size.Halvings);
    }

    [Theory]
    [InlineData(200_000)]
    [InlineData(2_000_000)]
    public void One_slow_answer_shrinks_the_next_ones_to_about_a_second(int bytesPerSecond)
    {
        CatchUp(bytesPerSecond: 100_000_000, answers: 20);

        var tookMs = CatchUp(bytesPerSecond, answers: 20);

        Assert.All(tookMs.Skip(1), ms => Assert.InRange(ms, 500, 1500));
    }

    private List<long> CatchUp(int bytesPerSecond, int answers)
    {
        List<long> tookMs = [];
        while (tookMs.Count < answers)
        {
            var bytes = ReplicaFetchHead.BytesOf(_size.Halvings);
            tookMs.Add(1000L * bytes / bytesPerSecond);
            _size.OnAnswer(bytes, tookMs[^1]);
        }

        return tookMs;
    }
}
