using System.Collections.Immutable;
using System.Net;
using FlyMQ.Metadata;
using FlyMQ.Metadata.Acls;
using FlyMQ.Metadata.Commands;
using FlyMQ.Security.Acls;

namespace FlyMQ.Security.Tests.Acls;

public class AuthorizerTests
{
    private static readonly IPAddress Local = IPAddress.Loopback;

    [Fact]
    [Trait("scaled", "simulation")]
    public void Decisions_are_those_of_the_rules_of_Kafka()
    {
        for (var seed = 1; seed <= TestSize.Of(40, 500); seed++)
        {
            var random = new AclRandom(seed);
            var rules = Enumerable.Range(0, random.Next(12)).Select(_ => random.Rule()).ToImmutableSortedSet();
            var (allowEveryone, super) = (random.Next(2) == 0, random.Next(5) == 0 ? new[] { "User:bob" } : []);
            var authorizer = new Authorizer(new AuthorizerOptions([.. super.Select(Principal.Parse)], allowEveryone), ImageOf(rules));
            foreach (var (principal, host, name) in
                     from p in AclRandom.Principals from h in AclRandom.Hosts from n in AclRandom.Names select (p, h, n))
            {
                var type = random.Type();
                var allowed = authorizer.Allowed(Principal.Parse(principal), IPAddress.Parse(host), type, name);
                foreach (var operation in AclRandom.Operations)
                {
                    var expected = StandardRules.Allows(rules, super, allowEveryone, principal, host, type, name, operation);
                    Assert.True(
                        expected == allowed.Contains(operation),
                        $"Seed {seed}: {principal} from {host}, {operation} on {type} {name}: expected {expected}. Rules:\n{string.Join('\n', rules)}");
                }
            }
        }
    }

    [Fact]
    public async Task A_rule_holds_as_soon_as_it_is_in_the_image()
    {
        var quorum = new InMemoryMetadataQuorum();
        var authorizer = new Authorizer(new AuthorizerOptions([]), () => quorum.Image);
        var rule = new AclRule(AclResourceType.Topic, "orders", AclPatternType.Literal, "User:alice", "*", AclOperation.Write, AclPermission.Allow);
        bool MayWrite() => authorizer.Allowed(Principal.User("alice"), Local, AclResourceType.Topic, "orders").Contains(AclOperation.Write);

        Assert.False(MayWrite());
        Assert.True((await quorum.ProposeAsync(new CreateAcls(Guid.NewGuid(), [rule]), TestContext.Current.CancellationToken)).IsOk);
        Assert.True(MayWrite());
        var index = authorizer.Index;
        Assert.True((await quorum.ProposeAsync(new CreateAcls(Guid.NewGuid(), [rule]), TestContext.Current.CancellationToken)).IsOk);
        Assert.Same(index, authorizer.Index);
        Assert.True((await quorum.ProposeAsync(new DeleteAcls(Guid.NewGuid(), [rule]), TestContext.Current.CancellationToken)).IsOk);
        Assert.False(MayWrite());
    }

    /// <summary>The thread that asked compiled them, and all others waited: seconds for each change.</summary>
    [Fact]
    public async Task Many_rules_are_compiled_on_another_thread_and_the_old_ones_hold_meanwhile()
    {
        var quorum = new InMemoryMetadataQuorum();
        var authorizer = new Authorizer(new AuthorizerOptions([]), () => quorum.Image);
        await CreateAsync("old");
        Assert.True(MayWrite("old-0"));

        await CreateAsync("new");
        var before = GC.GetAllocatedBytesForCurrentThread();
        Assert.True(MayWrite("old-0"));
        Assert.InRange(GC.GetAllocatedBytesForCurrentThread() - before, 0, 100_000);
        await authorizer.CatchUpAsync();
        Assert.True(MayWrite("new-0"));

        bool MayWrite(string topic) => authorizer.Allowed(Principal.User("alice"), Local, AclResourceType.Topic, topic).Contains(AclOperation.Write);

        async Task CreateAsync(string prefix)
        {
            var rules = Enumerable.Range(0, 2000).Select(i => new AclRule(AclResourceType.Topic, $"{prefix}-{i}", AclPatternType.Literal, "User:alice", "*", AclOperation.Write, AclPermission.Allow));
            Assert.True((await quorum.ProposeAsync(new CreateAcls(Guid.NewGuid(), [.. rules]), TestContext.Current.CancellationToken)).IsOk);
        }
    }

    [Fact]
    public async Task After_a_failed_compile_callers_are_refused_and_do_not_wait_for_the_next()
    {
        var quorum = new InMemoryMetadataQuorum();
        var rule = new AclRule(AclResourceType.Topic, "orders", AclPatternType.Literal, "User:alice", "*", AclOperation.Write, AclPermission.Allow);
        Assert.True((await quorum.ProposeAsync(new CreateAcls(Guid.NewGuid(), [rule]), TestContext.Current.CancellationToken)).IsOk);
        using SemaphoreSlim begun = new(0), goOn = new(0);
        Action? compiling = null;
        var authorizer = new Authorizer(new AuthorizerOptions([]), () =>
        {
            Interlocked.Exchange(ref compiling, null)?.Invoke();
            return quorum.Image;
        });
        Assert.True(MayWrite());

        compiling = () => throw new InsufficientMemoryException();
        await Assert.ThrowsAsync<InsufficientMemoryException>(authorizer.CatchUpAsync);
        compiling = () =>
        {
            begun.Release();
            goOn.Wait(TimeSpan.FromSeconds(5));
        };
        var next = Task.Run(authorizer.CatchUpAsync);
        await begun.WaitAsync(TestContext.Current.CancellationToken);
        Assert.IsType<InsufficientMemoryException>(Assert.Throws<InvalidOperationException>(() => MayWrite()).InnerException);

        goOn.Release();
        await next;
        Assert.True(MayWrite());

        bool MayWrite() => authorizer.Allowed(Principal.User("alice"), Local, AclResourceType.Topic, "orders").Contains(AclOperation.Write);
    }

    [Theory]
    [InlineData("admin", "Read Write Create Delete Alter Describe ClusterAction DescribeConfigs AlterConfigs IdempotentWrite CreateTokens DescribeTokens TwoPhaseCommit", true)]
    [InlineData("producer", "Write Create Describe", false)]
    [InlineData("consumer", "Read Describe", true)]
    [InlineData("guest", "Describe", false)]
    public void A_role_gives_rights_to_all_topics_that_a_rule_can_take_away(string role, string onTopics, bool readsGroups)
    {
        var alice = Principal.User("alice");
        var deny = new AclRule(AclResourceType.Topic, "secret", AclPatternType.Literal, "User:alice", "*", AclOperation.All, AclPermission.Deny);
        var authorizer = new Authorizer(new AuthorizerOptions([]) { OfRoles = [.. Roles.RulesOf(role, alice)] }, ImageOf([deny]));
        Assert.Equal(onTopics.Split(' ').Select(Enum.Parse<AclOperation>).Order(), AclRandom.Operations.Where(o => authorizer.Allowed(alice, Local, AclResourceType.Topic, "orders").Contains(o)));
        Assert.Equal(readsGroups, authorizer.Allowed(alice, Local, AclResourceType.Group, "readers").Contains(AclOperation.Read));
        Assert.Equal(OperationSet.None, authorizer.Allowed(alice, Local, AclResourceType.Topic, "secret"));
        Assert.Equal(OperationSet.None, authorizer.Allowed(Principal.User("bob"), Local, AclResourceType.Topic, "orders"));
    }

    [Theory]
    [InlineData("User:alice", AclPatternType.Literal, "orders", true)]
    [InlineData("User:*", AclPatternType.Prefixed, "ord", true)]
    [InlineData("User:bob", AclPatternType.Literal, "orders", false)]
    public void A_client_that_may_write_some_topic_may_write_anywhere_and_one_that_may_not_is_known(string principal, AclPatternType pattern, string name, bool expected)
    {
        var write = new AclRule(AclResourceType.Topic, name, pattern, principal, "*", AclOperation.Write, AclPermission.Allow);
        bool MayWriteAny(params AclRule[] rules) =>
            new Authorizer(new AuthorizerOptions([]), ImageOf([.. rules])).AllowsAny(Principal.User("alice"), Local, AclOperation.Write, AclResourceType.Topic);

        Assert.Equal(expected, MayWriteAny(write));
        Assert.False(MayWriteAny(write, write with { ResourceName = "o", Pattern = AclPatternType.Prefixed, Permission = AclPermission.Deny, Principal = "User:*" }));
        Assert.Equal(expected, MayWriteAny(write, write with { ResourceName = "others", Pattern = AclPatternType.Literal, Permission = AclPermission.Deny, Principal = "User:*" }));
    }

    [Theory]
    [InlineData("0:0:0:0:0:0:0:1", true)]
    [InlineData("::1", true)]
    [InlineData("::2", false)]
    public void An_IPv6_host_may_be_written_in_full_as_Java_does_or_shortened(string host, bool matches)
    {
        var rule = new AclRule(AclResourceType.Topic, "*", AclPatternType.Literal, "User:*", host, AclOperation.Read, AclPermission.Allow);
        var index = AclIndex.Compile([rule]);
        Assert.Equal(matches, index.Allowed(Principal.Anonymous, IPAddress.IPv6Loopback, AclResourceType.Topic, "orders").Contains(AclOperation.Read));
    }

    [Theory]
    [InlineData("10.0.0.0/8", "10.0.0.0", true)]
    [InlineData("10.0.0.0/8", "10.255.255.255", true)]
    [InlineData("10.0.0.0/8", "11.0.0.0", false)]
    [InlineData("10.1.2.200/25", "10.1.2.128", true)]
    [InlineData("10.1.2.200/25", "10.1.2.127", false)]
    [InlineData("010.1.2.3/32", "10.1.2.3", true)]
    [InlineData("0.0.0.0/0", "192.0.2.1", true)]
    [InlineData("0.0.0.0/0", "::1", false)]
    [InlineData("2001:db8::5/33", "2001:db8:7fff::1", true)]
    [InlineData("2001:db8::5/33", "2001:db8:8000::1", false)]
    [InlineData("fe80::/10", "fe80::1%2", true)]
    [InlineData("::1/128", "::1", true)]
    [InlineData("::/0", "2001:db8::1", true)]
    [InlineData("::/0", "10.0.0.1", false)]
    [InlineData("10.0.0.0/99", "10.0.0.0", false)]
    public void A_rule_for_a_network_allows_or_denies_all_its_addresses(string network, string address, bool matches)
    {
        var allow = new AclRule(AclResourceType.Topic, "*", AclPatternType.Literal, "User:*", network, AclOperation.Read, AclPermission.Allow);
        var (allowing, denying) = (AclIndex.Compile([allow]), AclIndex.Compile([allow with { Host = "*" }, allow with { Permission = AclPermission.Deny }]));
        var client = IPAddress.Parse(address);
        bool MayRead(AclIndex index) => index.Allowed(Principal.Anonymous, client, AclResourceType.Topic, "orders").Contains(AclOperation.Read);

        Assert.Equal((matches, !matches), (MayRead(allowing), MayRead(denying)));
        Assert.Equal(0, Allocations.Of(() => MayRead(denying)));
    }

    [Fact]
    public void A_decision_allocates_nothing()
    {
        var random = new AclRandom(7);
        var authorizer = new Authorizer(new AuthorizerOptions([Principal.User("admin")], AllowEveryoneIfNoAcl: true), ImageOf([.. Enumerable.Range(0, 500).Select(_ => random.Rule())]));
        Principal[] principals = [.. AclRandom.Principals.Select(Principal.Parse), Principal.User("admin")];
        var allowed = 0;
        void AskAll()
        {
            foreach (var principal in principals)
            {
                foreach (var name in AclRandom.Names)
                {
                    allowed += authorizer.Allowed(principal, Local, AclResourceType.Topic, name).Contains(AclOperation.Read) ? 1 : 0;
                }
            }
        }

        AskAll();
        Assert.Equal(0, Allocations.Of(() =>
        {
            for (var i = 0; i < 1000; i++)
            {
                AskAll();
            }
        }));
        Assert.NotEqual(0, allowed);
    }

    private static Func<ClusterImage> ImageOf(ImmutableSortedSet<AclRule> rules)
    {
        var (image, result) = MetadataStateMachine.Apply(ClusterImage.Empty, new CreateAcls(Guid.NewGuid(), [.. rules]));
        Assert.True(result.IsOk);
        return () => image;
    }
}
