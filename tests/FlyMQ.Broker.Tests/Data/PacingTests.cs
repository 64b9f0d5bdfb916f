using FlyMQ.Broker.Tests.Running;
using FlyMQ.Protocol;
using FlyMQ.Protocol.Messages.Data;
using static FlyMQ.Broker.Tests.Running.Words;

namespace FlyMQ.Broker.Tests.Data;

/// <summary>Producers with acks=1 are slowed down while the storage is behind. The broker flushes only when the test says so, and its clock stands still.</summary>
public sealed class PacingTests : IAsyncLifetime
{
    private const int BatchesWithinLimit = 4;

    private readonly ProduceTimeoutTests.StillBroker _broker = new();

    public ValueTask InitializeAsync() => _broker.InitializeAsync();

    public ValueTask DisposeAsync() => _broker.DisposeAsync();

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task The_answer_waits_until_the_journal_has_caught_up_or_a_second_is_over(bool flushes)
    {
        await using Client client = await _broker.ConnectAsync(), other = await _broker.ConnectAsync();
        var id = await client.CreateAsync("paced");
        var request = Produce("paced", Batches.OfSize(1_000_000), acks: 1);
        for (var i = 0; i < BatchesWithinLimit; i++)
        {
            Assert.Equal((ErrorCode.None, i), Outcome(await client.AskAsync(request, 12)));
        }

        var paced = client.AskAsync(request, 12);
        await Until.TrueAsync(() => Task.FromResult(_broker.EndOffsetOf(id) > BatchesWithinLimit), "the append");
        // An answer that did not wait would be here after a request of another client that takes longer.
        await other.CreateAsync("other");
        Assert.False(paced.IsCompleted);

        if (flushes)
        {
            _broker.Flush();
        }

        // The first second may pass before the broker waits.
        while (!flushes && await Task.WhenAny(paced, Task.Delay(100, TestContext.Current.CancellationToken)) != paced)
        {
            _broker.Clock.Advance(TimeSpan.FromSeconds(1));
        }

        Assert.Equal((ErrorCode.None, BatchesWithinLimit), Outcome(await paced));
        _broker.Flush();
        Assert.Equal((ErrorCode.None, BatchesWithinLimit + 1), Outcome(await client.AskAsync(request, 12)));
    }

    private static (ErrorCode, long) Outcome(ProduceResponse response) => (response.Responses[0].PartitionResponses[0].ErrorCode, response.Responses[0].PartitionResponses[0].BaseOffset);
}
