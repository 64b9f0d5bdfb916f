using System.Net;
using FlyMQ.Broker.Requests;
using FlyMQ.Broker.Requests.Quotas;
using FlyMQ.Metadata;
using FlyMQ.Metadata.Quotas;
using FlyMQ.Protocol;
using FlyMQ.Security;
using Microsoft.Extensions.Time.Testing;

namespace FlyMQ.Broker.Tests.Quotas;

public sealed class ClientQuotasTests
{
    private const string Any = QuotaEntity.Default;

    private readonly FakeTimeProvider _time = new();
    private readonly ClientQuotas _quotas;
    private ClusterImage _image = ClusterImage.Empty;

    public ClientQuotasTests() => _quotas = new ClientQuotas(() => _image, new QuotaWindows(), _time);

    [Fact]
    public void Connections_of_one_user_share_a_quota_and_those_of_others_do_not()
    {
        Set(new(Any, null, null), QuotaKeys.ProducerByteRate, 1000);
        Assert.Equal(0, Produce(Client("ann"), 10_000));
        // 11,000 bytes in ten seconds: one second too early.
        Assert.Equal(1000, Produce(Client("ann"), 1000));
        Assert.Equal(0, Produce(Client("ben"), 1000));
        Assert.Equal(TimeSpan.FromSeconds(1), _quotas.Paused(QuotaKind.Produce));
    }

    [Fact]
    public void A_changed_quota_holds_after_a_second_and_what_was_counted_stays()
    {
        Set(new("ann", null, null), QuotaKeys.ProducerByteRate, 1000);
        var ann = Client("ann");
        Assert.Equal(0, Produce(ann, 9000));
        Set(new("ann", null, null), QuotaKeys.ProducerByteRate, 500);
        _time.Advance(TimeSpan.FromSeconds(1));
        Assert.Equal(10_000, Produce(ann, 1000));
        Set(new("ann", null, null), QuotaKeys.ProducerByteRate, null);
        Assert.Equal(0, Produce(ann, 1_000_000));
    }

    [Fact]
    public void A_pause_lasts_ten_minutes_at_most()
    {
        Set(new("ann", null, null), QuotaKeys.ProducerByteRate, 1000);
        Assert.Equal(600_000, Produce(Client("ann"), 100_000_000));
        Assert.Equal(TimeSpan.FromMinutes(10), _quotas.Paused(QuotaKind.Produce));
    }

    [Fact]
    public void Time_that_the_broker_works_for_a_client_counts_and_its_waits_do_not()
    {
        Set(new(null, Any, null), QuotaKeys.RequestPercentage, 10);
        var client = Client("ann");
        Assert.Equal(0, Work(client, workedMs: 900, waitedMs: 60_000));
        // 1.1 of 10 seconds are 11 percent, which would be a pause of a second. More than that nobody pauses for this quota.
        Assert.Equal(1000, Work(client, workedMs: 200, waitedMs: 0));
        Assert.Equal(1000, Work(client, workedMs: 5000, waitedMs: 0));
    }

    [Fact]
    public void A_fetch_that_is_too_much_does_not_count_unless_it_is_the_only_one()
    {
        Set(new(null, Any, null), QuotaKeys.ConsumerByteRate, 1000);
        var client = Client("ann");
        Assert.Equal(10_000, _quotas.MaxFetchBytes(Request(client, 0)));
        Assert.Equal((true, 10_000), Fetch(client, 20_000));
        Assert.Equal((false, 20_000), Fetch(client, 10_000));
        _time.Advance(TimeSpan.FromSeconds(11));
        Assert.Equal((true, 0), Fetch(client, 10_000));
    }

    [Fact]
    public void A_client_that_changed_too_many_partitions_is_refused_until_it_has_waited_for_them()
    {
        Set(new("ann", null, null), QuotaKeys.ControllerMutationRate, 2);
        var client = Client("ann");
        (bool, int) Change(int partitions, bool knowsError = true)
        {
            var request = Request(client, 0);
            return (_quotas.TryChargePartitions(request, partitions, knowsError), request.ThrottleMs);
        }

        // 22 in eleven seconds. The last change may go beyond that.
        Assert.Equal([(true, 0), (true, 0), (false, 4000)], [Change(20), Change(10), Change(1)]);
        _time.Advance(TimeSpan.FromSeconds(4));
        Assert.Equal((true, 0), Change(2));
        Assert.Equal((true, 2000), Change(2, knowsError: false));
    }

    [Fact]
    public void An_address_opens_only_so_many_connections()
    {
        Set(new(null, null, Any), QuotaKeys.ConnectionCreationRate, 1);
        Assert.All(Enumerable.Range(0, 10), _ => Assert.Equal(TimeSpan.Zero, _quotas.Connect(IPAddress.Loopback)));
        Assert.Equal(TimeSpan.FromSeconds(1), _quotas.Connect(IPAddress.Loopback));
        Assert.Equal(TimeSpan.Zero, _quotas.Connect(IPAddress.IPv6Loopback));
    }

    [Fact]
    public void Clients_that_invent_names_take_little_memory_and_leave_others_alone()
    {
        Set(new(Any, Any, null), QuotaKeys.ProducerByteRate, 1000);
        var inventor = Client("inventor");
        for (var i = 0; i < 2 * Meters.Max; i++)
        {
            Produce(inventor, 100, $"name-{i}");
        }

        Assert.Equal(Meters.MaxPerOwner + 1, _quotas.Counted);
        // The names beyond the bound share one quota, which is used up. Another user has its own.
        Assert.True(Produce(inventor, 100, "a new name") > 0);
        Assert.Equal(0, Produce(Client("ann"), 100));

        _time.Advance(TimeSpan.FromMinutes(1));
        Produce(inventor, 100, "the newest name");
        Assert.InRange(_quotas.Counted, 1, 10);
    }

    [Fact]
    public void Clients_that_invent_ids_leave_the_clients_of_other_addresses_and_users_alone()
    {
        Set(new(null, Any, null), QuotaKeys.ProducerByteRate, 1000);
        Set(new(null, null, Any), QuotaKeys.ConnectionCreationRate, 1);
        var inventor = Client("ANONYMOUS");
        for (var i = 0; i < 20_000; i++)
        {
            Produce(inventor, 100, $"name-{i}");
        }

        Assert.True(Produce(inventor, 100, "a new name") > 0);
        Assert.Equal(0, Produce(Client("ANONYMOUS", "10.0.0.2"), 10_000));
        Assert.Equal(0, Produce(Client("ANONYMOUS", "10.0.0.3"), 10_000, "other"));
        Assert.Equal(0, Produce(Client("ann"), 10_000, "third"));
        Assert.All(Enumerable.Range(0, 20), i => Assert.Equal(TimeSpan.Zero, _quotas.Connect(IPAddress.Parse($"10.0.0.{i / 10}"))));
    }

    [Fact]
    public void Clients_that_were_counted_together_are_counted_apart_when_there_is_room_again()
    {
        Set(new(Any, Any, null), QuotaKeys.ProducerByteRate, 1000);
        var user = Client("ann");
        for (var i = 0; i < 20_000; i++)
        {
            Produce(user, 1, $"name-{i}");
        }

        var (first, second) = (Client("ann"), Client("ann"));
        for (var i = 0; i < 10; i++)
        {
            Produce(first, 1, "first");
            Produce(second, 1, "second");
            _time.Advance(TimeSpan.FromSeconds(5));
        }

        Assert.Equal((0, 0), (Produce(first, 9000, "first"), Produce(second, 9000, "second")));
    }

    [Fact]
    public void A_change_costs_a_client_little_however_many_quotas_there_are_and_further_ones_cost_nothing_for_a_second()
    {
        _image = QuotaLookupTests.With(_image, [.. Enumerable.Range(0, 20_000).Select(i => (new QuotaEntity($"user-{i}", null, null), QuotaKeys.ProducerByteRate, (double?)1000))]);
        var client = Client("user-7");
        Produce(client, 1);
        var request = Request(client, 1);
        long CountAfterChange(int limit)
        {
            Set(new("user-8", null, null), QuotaKeys.ProducerByteRate, limit);
            var before = GC.GetAllocatedBytesForCurrentThread();
            _quotas.Count(request, ApiKey.Produce);
            return GC.GetAllocatedBytesForCurrentThread() - before;
        }

        _time.Advance(TimeSpan.FromSeconds(1));
        Assert.InRange(CountAfterChange(5), 1, 10_000);
        Assert.Equal(0, CountAfterChange(6));
    }

    [Fact]
    public void A_connection_whose_count_was_forgotten_goes_on_with_that_of_the_others()
    {
        Set(new(Any, Any, null), QuotaKeys.ProducerByteRate, 1000);
        var first = Client("ann");
        Produce(first, 10_000);
        _time.Advance(TimeSpan.FromMinutes(1));
        for (var i = 0; i < 1000; i++)
        {
            Produce(Client("ben"), 1, $"name-{i}");
        }

        Assert.Equal(0, Produce(Client("ann"), 10_000));
        Assert.Equal(10_000, Produce(first, 10_000));
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void A_decision_allocates_nothing(bool hasQuota)
    {
        if (hasQuota)
        {
            Set(new(Any, null, null), QuotaKeys.ProducerByteRate, 1000);
            Set(new(Any, null, null), QuotaKeys.RequestPercentage, 1000);
        }

        var request = Request(Client("ann"), 100);
        for (var i = 0; i < 100; i++)
        {
            _quotas.Count(request, ApiKey.Produce);
        }

        Assert.Equal(0, Allocations.Of(() =>
        {
            for (var i = 0; i < 1000; i++)
            {
                _quotas.Count(request, ApiKey.Produce);
            }
        }));
    }

    private static ClientInfo Client(string user, string address = "10.0.0.1") => new(1, "clients", new IPEndPoint(IPAddress.Parse(address), 1)) { Principal = Principal.User(user) };

    private static RequestContext Request(ClientInfo client, int bytes, string clientId = "app") => new(client, 1, clientId, CancellationToken.None) { Bytes = bytes };

    private void Set(QuotaEntity entity, string key, double? value) => _image = QuotaLookupTests.With(_image, (entity, key, value));

    private int Produce(ClientInfo client, int bytes, string clientId = "app")
    {
        var request = Request(client, bytes, clientId);
        _quotas.Count(request, ApiKey.Produce);
        return request.ThrottleMs;
    }

    private int Work(ClientInfo client, int workedMs, int waitedMs)
    {
        var request = Request(client, 0);
        request.Times.StartedAt = _time.GetTimestamp();
        request.Times.HandledAt = request.Times.StartedAt + ((workedMs + waitedMs) * (_time.TimestampFrequency / 1000));
        request.Times.Add(RequestStage.Purgatory, TimeSpan.FromMilliseconds(waitedMs));
        _quotas.Count(request, ApiKey.Metadata);
        return request.ThrottleMs;
    }

    private (bool TryChargeFetch, int ThrottleMs) Fetch(ClientInfo client, int bytes)
    {
        var request = Request(client, 0);
        return (_quotas.TryChargeFetch(request, bytes), request.ThrottleMs);
    }
}
