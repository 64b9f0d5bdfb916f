using FlyMQ.Broker.Fetching;
using FlyMQ.Protocol;
using FlyMQ.Protocol.Messages.Data;
using Microsoft.Extensions.Time.Testing;

namespace FlyMQ.Broker.Tests.Data;

/// <summary>The limits on fetch sessions that the broker remembers for clients.</summary>
public sealed class FetchSessionLimitsTests
{
    private const int Final = -1, LongestString = short.MaxValue;
    private readonly FakeTimeProvider _time = new();
    private readonly FetchSessions _sessions;

    public FetchSessionLimitsTests() => _sessions = new FetchSessions(maxSessions: 10, _time, new Random(1));

    [Theory]
    [InlineData(0)]
    [InlineData(Final)]
    public void A_partition_that_is_named_often_is_read_once_and_as_it_was_named_last(int epoch)
    {
        var request = Request(0, epoch, 0, 1, 0, 0);
        request.Topics[0].Partitions[^1].FetchOffset = 5;
        var fetch = _sessions.Enter(request, usesTopicIds: false);
        Assert.Equal([(0, 5L), (1, 0L)], fetch.Partitions.Select(p => (p.Key.Partition, p.Request.FetchOffset)));
    }

    [Fact]
    public void All_sessions_together_remember_a_bounded_number_of_partitions()
    {
        int[] max = [.. Enumerable.Range(0, _sessions.MaxPartitions - 1)];
        Assert.NotNull(Enter(0, 0, max).Session);

        var small = Enter(0, 0, 1).Session;
        Assert.NotNull(small);
        Assert.Null(Enter(0, 0, 1).Session);
        Assert.Equal(ErrorCode.None, Enter(small.Id, 1, 1).Error);
        Assert.Equal(ErrorCode.FetchSessionIdNotFound, Enter(small.Id, 2, 2).Error);

        // An unused session gives way.
        Assert.Equal(1, _sessions.Count);
        _time.Advance(TimeSpan.FromMinutes(3));
        Assert.NotNull(Enter(0, 0, 1, 2).Session);
        Assert.Equal(1, _sessions.Count);
    }

    [Fact]
    public void Names_that_no_topic_can_have_take_the_place_of_many_partitions()
    {
        var remembered = 0;
        while (_sessions.Enter(Named(remembered), usesTopicIds: false).Session is not null)
        {
            remembered++;
        }

        // Otherwise 200,000 of them would take 13 GB.
        Assert.InRange(remembered * 2L * LongestString * 500, 1, 200_000_000);

        static FetchRequest Named(int i) => new()
        {
            SessionEpoch = 0,
            Topics = [.. Enumerable.Range(0, 500).Select(j => new FetchRequest.FetchTopic { Topic = $"{i}-{j}-".PadRight(LongestString, 'x'), Partitions = [new FetchRequest.FetchPartition()] })],
        };
    }

    [Fact]
    public void A_session_keeps_no_room_for_partitions_that_it_has_forgotten()
    {
        var session = Enter(0, 0, 0).Session!;
        int[] many = [.. Enumerable.Range(1, 100_000)];
        var request = Request(session.Id, 1, many);
        request.ForgottenTopicsData = [new() { Topic = "orders", Partitions = [.. many] }];
        Assert.Equal([0], _sessions.Enter(request, usesTopicIds: false).Partitions.Select(p => p.Key.Partition));
        Assert.InRange(session.Capacity, 1, 16);
    }

    [Fact]
    public void A_request_that_names_more_partitions_than_any_session_has_ends_its_session_without_an_update()
    {
        var session = Enter(0, 0, 0).Session!;
        Assert.Equal(ErrorCode.FetchSessionIdNotFound, Enter(session.Id, 1, new int[_sessions.MaxPartitions + 1]).Error);
        Assert.Equal((1, 0), (session.Epoch, _sessions.Count));
    }

    /// <summary>A fetch that waits holds its session, and a second connection can use the same one.</summary>
    [Theory]
    [InlineData("grows too large")]
    [InlineData("is closed")]
    [InlineData("is replaced")]
    public void A_session_that_is_no_longer_counted_keeps_no_partitions(string how)
    {
        var held = Enter(0, 0, 0).Session!;
        Assert.Equal(ErrorCode.None, Enter(held.Id, 1, [.. Enumerable.Range(0, _sessions.MaxPartitions)]).Error);
        _time.Advance(TimeSpan.FromMinutes(3));
        _ = how switch
        {
            "grows too large" => Enter(held.Id, 2, _sessions.MaxPartitions),
            "is closed" => Enter(held.Id, Final),
            _ => Enter(0, 0, 0),
        };

        Assert.Empty(held.Partitions);
        Assert.InRange(held.Capacity, 0, 16);
        Assert.Equal(ErrorCode.FetchSessionIdNotFound, Enter(held.Id, held.Epoch, 0).Error);
    }

    private FetchContext Enter(int session, int epoch, params int[] partitions) => _sessions.Enter(Request(session, epoch, partitions), usesTopicIds: false);

    private static FetchRequest Request(int session, int epoch, params int[] partitions) => new()
    {
        SessionId = session, SessionEpoch = epoch, Topics = [new() { Topic = "orders", Partitions = [.. partitions.Select(p => new FetchRequest.FetchPartition { Partition = p })] }],
    };
}
