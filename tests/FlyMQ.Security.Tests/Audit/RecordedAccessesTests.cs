using System.Runtime.CompilerServices;
using FlyMQ.Security.Audit;

namespace FlyMQ.Security.Tests.Audit;

public class RecordedAccessesTests
{
    private const sbyte Topic = 2, Group = 3, Read = 3, Write = 4;

    private readonly RecordedAccesses _accesses = new();

    [Fact]
    public void An_access_is_recorded_once_for_each_principal_resource_and_operation()
    {
        var alice = Principal.User("alice");
        Assert.Equal("orders", _accesses.NameToRecord(alice, Topic, "orders", Write));
        Assert.Null(_accesses.NameToRecord(Principal.User("alice"), Topic, "orders", Write));
        Assert.Equal("orders", _accesses.NameToRecord(alice, Topic, "orders", Read));
        Assert.Equal("orders", _accesses.NameToRecord(alice, Group, "orders", Read));
        Assert.Equal("bills", _accesses.NameToRecord(alice, Topic, "bills", Write));
        Assert.Equal("orders", _accesses.NameToRecord(Principal.User("bob"), Topic, "orders", Write));
    }

    [Fact]
    public void A_known_access_costs_no_allocation()
    {
        var alice = Principal.User("alice");
        _accesses.NameToRecord(alice, Topic, "orders", Write);
        // The first comparison of two accesses makes their comparers.
        _accesses.NameToRecord(alice, Topic, "orders", Write);
        Assert.Equal(0, Allocations.Of(() =>
        {
            for (var i = 0; i < 10_000; i++)
            {
                _accesses.NameToRecord(alice, Topic, "orders", Write);
            }
        }));
    }

    [Fact]
    public void A_name_that_no_topic_can_have_is_not_remembered()
    {
        Assert.Equal(RecordedAccesses.Others, _accesses.NameToRecord(Principal.Anonymous, Topic, new string('a', 30_000), Read));
        Assert.Null(_accesses.NameToRecord(Principal.Anonymous, Topic, new string('b', 30_000), Read));
        Assert.Equal(new string('c', 249), _accesses.NameToRecord(Principal.Anonymous, Topic, new string('c', 249), Read));
    }

    // A client may ask for thousands of topics that do not exist, and keep its connection for ever.
    [Fact]
    public void The_names_themselves_are_not_kept()
    {
        var name = Record();
        GC.Collect();
        Assert.False(name.IsAlive);

        [MethodImpl(MethodImplOptions.NoInlining)]
        WeakReference Record()
        {
            var asked = new string('a', 249);
            Assert.Same(asked, _accesses.NameToRecord(Principal.Anonymous, Topic, asked, Read));
            Assert.Null(_accesses.NameToRecord(Principal.Anonymous, Topic, new string('a', 249), Read));
            return new WeakReference(asked);
        }
    }

    [Fact]
    public void Resources_beyond_the_bound_are_recorded_together()
    {
        for (var i = 0; i < RecordedAccesses.MaxRemembered; i++)
        {
            Assert.Equal($"t{i}", _accesses.NameToRecord(Principal.Anonymous, Topic, $"t{i}", Read));
        }

        Assert.Equal(RecordedAccesses.Others, _accesses.NameToRecord(Principal.Anonymous, Topic, "one", Read));
        Assert.Null(_accesses.NameToRecord(Principal.Anonymous, Topic, "two", Read));
        Assert.Equal(RecordedAccesses.Others, _accesses.NameToRecord(Principal.Anonymous, Topic, "two", Write));
        Assert.Null(_accesses.NameToRecord(Principal.Anonymous, Topic, "t5", Read));
    }
}
