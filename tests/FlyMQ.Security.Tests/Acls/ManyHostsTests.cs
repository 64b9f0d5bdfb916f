using System.Collections.Immutable;
using System.Net;
using FlyMQ.Metadata.Acls;
using FlyMQ.Security.Acls;

namespace FlyMQ.Security.Tests.Acls;

/// <summary>One resource pattern with rules for many addresses and networks.</summary>
public sealed class ManyHostsTests
{
    private static readonly Principal Alice = Principal.User("alice");
    private static readonly AclOperation[] Operations = [AclOperation.Read, AclOperation.Write, AclOperation.Create, AclOperation.Delete, AclOperation.Alter];

    [Fact]
    public void A_decision_finds_every_rule_whose_host_matches()
    {
        var random = new Random(1);
        for (var round = 0; round < 500; round++)
        {
            var rules = Enumerable.Range(0, random.Next(60)).Select(_ => Rule(Host(), random.GetItems(Operations, 1)[0], isDenied: random.Next(4) == 0)).ToImmutableSortedSet();
            var index = AclIndex.Compile(rules);
            foreach (var client in Enumerable.Range(0, 20).Select(_ => Address()))
            {
                var matching = rules.Where(rule => AclHost.Parse(rule.Host)?.Matches(client) == true).ToLookup(rule => rule.Permission, rule => rule.Operation);
                var allowed = index.Allowed(Alice, client, AclResourceType.Topic, "orders");
                Assert.Equal(matching[AclPermission.Allow].Except(matching[AclPermission.Deny]).Order(), Operations.Where(operation => allowed.Contains(operation)).Order());
            }
        }

        // Few addresses, so that many rules match. Some of IPv6 have the same number as one of IPv4.
        IPAddress Address()
        {
            var bytes = new byte[random.Next(2) == 0 ? 4 : 16];
            (bytes[0], bytes[^1]) = ((byte)(random.Next(2) * 0x81), (byte)random.Next(4));
            return new IPAddress(bytes);
        }

        string Host() => (random.Next(40), Address()) switch
        {
            (0, _) => AclRule.Wildcard,
            (1, var address) => $"{address}/0",
            ( < 20, var address) => $"{address}",
            ( < 30, var address) => $"{address}/{(8 * address.GetAddressBytes().Length) - random.Next(3)}",
            (_, var address) => $"{address}/{random.Next(8 * address.GetAddressBytes().Length)}",
        };
    }

    /// <summary>Each decision read all hosts. A Metadata request of a client without rights then held up others for minutes.</summary>
    [Fact]
    [Trait("long", "sizes")]
    public async Task A_decision_does_not_read_the_rules_of_other_hosts()
    {
        var index = AclIndex.Compile([.. Enumerable.Range(0, 60_000).Select(i => Rule($"10.{i >> 8}.{i & 255}.0/24", AclOperation.Read, isDenied: i % 2 == 1))]);
        var cancel = TestContext.Current.CancellationToken;

        var wrong = Task.Run(() => Enumerable.Range(0, 600_000).Select(i => i % 60_000).Where(i => MayRead(i) != (i % 2 == 0)).ToList(), cancel);

        Assert.Empty(await wrong.WaitAsync(TimeSpan.FromSeconds(30), cancel));

        bool MayRead(int network) => index.Allowed(Alice, new IPAddress([10, (byte)(network >> 8), (byte)network, 7]), AclResourceType.Topic, "orders").Contains(AclOperation.Read);
    }

    private static AclRule Rule(string host, AclOperation operation, bool isDenied) =>
        new(AclResourceType.Topic, AclRule.Wildcard, AclPatternType.Literal, "User:alice", host, operation, isDenied ? AclPermission.Deny : AclPermission.Allow);
}
