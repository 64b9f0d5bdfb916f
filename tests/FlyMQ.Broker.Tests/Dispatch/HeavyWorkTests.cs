using System.Net;
using FlyMQ.Broker.Limits;
using FlyMQ.Broker.Requests;

namespace FlyMQ.Broker.Tests.Dispatch;

public class HeavyWorkTests
{
    [Fact]
    public async Task A_client_with_a_whole_network_of_addresses_has_one_turn_among_the_others()
    {
        var work = new HeavyWork(places: 1);
        Task<HeavyWork.Place> SearchFrom(string address) => work.WaitToSearchAsync(new ClientInfo(1, "clients", new IPEndPoint(IPAddress.Parse(address), 1)).Network, bytes: 0, CancellationToken.None).AsTask();

        var first = await SearchFrom("2001:db8::1");
        var (second, third, other) = (SearchFrom("2001:db8::2"), SearchFrom("2001:db8::3"), SearchFrom("2001:db8:1::1"));
        first.Dispose();
        (await second).Dispose();
        using (await other.WaitAsync(TimeSpan.FromSeconds(10), TestContext.Current.CancellationToken))
        {
            Assert.False(third.IsCompleted);
        }

        (await third).Dispose();
    }

    /// <summary>Each abandoned request stayed in the queue, and cost its address a turn. Their memory grew by 17 MB every few seconds.</summary>
    [Fact]
    public async Task Requests_of_clients_that_have_gone_leave_the_queue_at_once()
    {
        var places = new FairPlaces(1);
        await places.WaitAsync(IPAddress.Any, CancellationToken.None);
        using var gone = new CancellationTokenSource();
        List<Task> abandoned = [.. Enumerable.Range(0, 10).Select(_ => places.WaitAsync(IPAddress.Loopback, gone.Token).AsTask())];
        await gone.CancelAsync();
        abandoned.Add(places.WaitAsync(IPAddress.Loopback, gone.Token).AsTask());
        var served = new List<IPAddress>();
        IPAddress[] asking = [IPAddress.Any, IPAddress.Loopback, IPAddress.Any, IPAddress.Loopback];
        var working = Task.WhenAll(asking.Select(async address =>
        {
            await places.WaitAsync(address, CancellationToken.None);
            served.Add(address);
            places.Release();
        }));

        places.Release();

        await working.WaitAsync(TimeSpan.FromSeconds(30), TestContext.Current.CancellationToken);
        Assert.Equal(asking, served);
        await Assert.AllAsync(abandoned, task => Assert.ThrowsAnyAsync<OperationCanceledException>(() => task));
        Assert.Equal((true, false), (places.TryTake(), places.TryTake()));
    }
}
