using System.Net;
using FlyMQ.Broker.Coordinators;
using FlyMQ.Broker.Dispatch;
using FlyMQ.Protocol;
using Microsoft.Extensions.Time.Testing;

namespace FlyMQ.Broker.Tests.Groups;

/// <summary>One client had 274 groups in a shard, with requests of 45 ms. A commit of another client waited for one request of each.</summary>
public sealed class AddressTurnsTests
{
    private static readonly IPAddress Hostile = IPAddress.Parse("10.0.0.1"), Honest = IPAddress.Parse("10.0.0.2");

    [Fact]
    public async Task The_requests_of_one_address_come_between_the_costly_ones_of_another()
    {
        var time = new FakeTimeProvider(DateTimeOffset.UtcNow);
        await using var scene = new ShardScene(time);
        await using var coordinator = await GroupCoordinatorTests.LeadAsync(scene, time: time);
        List<string> decided = [];
        List<Task<ErrorCode>> asked = [];
        Assert.Equal(ErrorCode.None, await coordinator.ReadAsync(
            "first",
            (_, _) =>
            {
                asked.AddRange(Enumerable.Range(0, 20).Select(i => Ask($"hostile-{i}", Hostile, 45)));
                asked.AddRange(Enumerable.Range(0, 3).Select(i => Ask($"honest-{i}", Honest, 1)));
                return ErrorCode.None;
            },
            error => error,
            From(Honest)));
        await Task.WhenAll(asked);
        Assert.Equal(["hostile-0", "honest-0", "honest-1", "honest-2", .. Enumerable.Range(1, 19).Select(i => $"hostile-{i}")], decided);

        Task<ErrorCode> Ask(string group, IPAddress from, int costMs) => coordinator.ReadAsync(
            group,
            (_, _) =>
            {
                decided.Add(group);
                time.Advance(TimeSpan.FromMilliseconds(costMs));
                return ErrorCode.None;
            },
            error => error,
            From(from)).AsTask();
    }

    [Theory]
    [InlineData(1)]
    [InlineData(2)]
    [InlineData(3)]
    public void Every_request_is_taken_once_and_those_of_a_group_stay_in_order(int seed)
    {
        var random = new Random(seed);
        var turns = new ShardTurns<object>();
        var waiting = Enumerable.Range(0, 30).ToDictionary(i => $"g{i}", _ => new List<long>());
        for (var number = 0; number < 20_000 || turns.Count > 0; number++)
        {
            if (number < 20_000 && (turns.Count == 0 || random.Next(100) < 52))
            {
                var group = $"g{random.Next(waiting.Count)}";
                waiting[group].Add(number);
                turns.Add(new ShardWork<object>(group, static (_, _, _) => { }, static _ => { }, Bytes: number) { Network = random.GetItems([Hostile, Honest, null], 1)[0] });
            }
            else if (random.Next(200) == 0)
            {
                Assert.All(turns.TakeAll(request => request.Bytes % 7 == 0), request => Assert.True(waiting[request.Entry!].Remove(request.Bytes)));
                Assert.DoesNotContain(waiting.Values.SelectMany(numbers => numbers), left => left % 7 == 0);
            }
            else
            {
                var request = turns.Take();
                Assert.Equal(waiting[request.Entry!][0], request.Bytes);
                waiting[request.Entry!].RemoveAt(0);
                turns.Charge(request, TimeSpan.FromMilliseconds(random.Next(8)));
            }
        }

        Assert.All(waiting.Values, Assert.Empty);
    }

    [Fact]
    public void The_groups_of_an_address_that_is_put_off_still_take_turns()
    {
        var turns = new ShardTurns<object>();
        foreach (var group in "aabbcc")
        {
            turns.Add(new ShardWork<object>($"{group}", static (_, _, _) => { }, static _ => { }) { Network = Hostile });
        }

        Assert.Equal("abcabc", string.Concat(Enumerable.Range(0, 6).Select(_ =>
        {
            var request = turns.Take();
            turns.Charge(request, TimeSpan.FromSeconds(1));
            return request.Entry;
        })));
    }

    private static RequestContext From(IPAddress address) => new(new ClientInfo(1, "clients", new IPEndPoint(address, 4242)), 0, "client", CancellationToken.None);
}
