using System.Net;
using System.Runtime.CompilerServices;
using FlyMQ.Broker.Limits;
using FlyMQ.Broker.Requests;
using FlyMQ.Broker.Requests.Authorization;
using FlyMQ.Metadata;
using FlyMQ.Metadata.Acls;
using FlyMQ.Metadata.Commands;
using FlyMQ.Security;
using FlyMQ.Security.Acls;
using FlyMQ.Security.Audit;

namespace FlyMQ.Broker.Tests.Authorization;

public sealed class AccessControlTests : IAuditTrail
{
    private static readonly Resource Orders = Resource.Topic("orders");
    private readonly InMemoryMetadataQuorum _quorum = new();
    private readonly List<string> _recorded = [];
    private readonly ClientInfo _client = new(1, "clients", new IPEndPoint(IPAddress.Parse("::ffff:10.0.0.1"), 4242));
    private readonly AccessControl _accessControl;

    public AccessControlTests() => _accessControl = new AccessControl(new Authorizer(new AuthorizerOptions([Principal.User("admin")]), () => _quorum.Image), this);

    string? IAuditTrail.Refusal => null;

    string? IAuditTrail.ProblemOfSize(IReadOnlyList<AuditEvent> events) => null;

    [Fact]
    public async Task A_right_holds_from_the_next_request_on_and_until_it_is_taken_away()
    {
        Assert.False(Ask(AclOperation.Write, Orders));
        await _quorum.ProposeAsync(new CreateAcls(Guid.NewGuid(), [Rule(AclOperation.Write)]), TestContext.Current.CancellationToken);
        Assert.True(Ask(AclOperation.Write, Orders));
        Assert.False(Ask(AclOperation.Read, Orders));
        await _quorum.ProposeAsync(new DeleteAcls(Guid.NewGuid(), [Rule(AclOperation.Write)]), TestContext.Current.CancellationToken);
        Assert.False(Ask(AclOperation.Write, Orders));
    }

    /// <summary>Each idle connection kept the compiled rules of its last request: 1.5 GB after 150 changes.</summary>
    [Fact]
    public async Task An_idle_connection_does_not_keep_old_rules_in_memory()
    {
        var authorizer = new Authorizer(new AuthorizerOptions([]), () => _quorum.Image);
        var old = Remember(_client.Access, authorizer);
        await _quorum.ProposeAsync(new CreateAcls(Guid.NewGuid(), [Rule(AclOperation.Write)]), TestContext.Current.CancellationToken);
        await authorizer.CatchUpAsync();

        GC.Collect();
        Assert.False(old.IsAlive);

        [MethodImpl(MethodImplOptions.NoInlining)]
        static WeakReference Remember(KnownAccess access, Authorizer authorizer)
        {
            access.Of(Orders, Principal.Anonymous, authorizer.Index, isKept: true).IsMade = true;
            return new WeakReference(authorizer.Index);
        }
    }

    [Fact]
    public void A_client_that_authenticates_again_as_somebody_else_has_other_rights()
    {
        Assert.False(Ask(AclOperation.Write, Orders));
        _client.Principal = Principal.User("admin");
        Assert.True(Ask(AclOperation.Write, Orders));
    }

    [Fact]
    public async Task The_audit_trail_is_told_of_each_access_once_of_each_refusal_always_and_never_of_lists()
    {
        await _quorum.ProposeAsync(new CreateAcls(Guid.NewGuid(), [Rule(AclOperation.Write)]), TestContext.Current.CancellationToken);
        for (var i = 0; i < 3; i++)
        {
            Ask(AclOperation.Write, Orders);
            Ask(AclOperation.Read, Orders);
            _accessControl.Ask(Request(), AclOperation.Describe, Resource.Topic("others"), isListed: true);
        }

        Assert.Equal(["access.granted ANONYMOUS 10.0.0.1 Write Topic:orders Success", .. Enumerable.Repeat("access.denied ANONYMOUS 10.0.0.1 Read Topic:orders Denied", 3)], _recorded.OrderDescending());

        // A new rule has to be asked, and is no new access.
        await _quorum.ProposeAsync(new CreateAcls(Guid.NewGuid(), [Rule(AclOperation.Alter)]), TestContext.Current.CancellationToken);
        Ask(AclOperation.Write, Orders);
        Assert.Equal(4, _recorded.Count);
    }

    [Fact]
    public void A_request_that_is_refused_a_thousand_resources_does_not_fill_the_audit_trail_with_their_names()
    {
        var request = Request();
        for (var i = 0; i < 1000; i++)
        {
            Assert.False(request.IsAllowed(AclOperation.Delete, Resource.Topic($"t{i}")));
        }

        Assert.Equal(1000, _recorded.Count);
        Assert.Equal(101, _recorded.Distinct().Count());
        Assert.EndsWith("Delete Topic:<other> Denied", _recorded[^1], StringComparison.Ordinal);
    }

    // It may ask for thousands of topics that do not exist, and then keep its connection for ever.
    [Fact]
    public async Task What_a_connection_remembers_of_its_accesses_counts_until_it_ends_and_is_nothing_when_memory_is_full()
    {
        await _quorum.ProposeAsync(new CreateAcls(Guid.NewGuid(), [Rule(AclOperation.Write)]), TestContext.Current.CancellationToken);
        var memory = new ConnectionMemory(1 << 20, new RequestMemory(1 << 20));
        foreach (var others in new[] { 0, memory.Limit + 1 })
        {
            memory.Add(others);
            _recorded.Clear();
            var client = new ClientInfo(1, "clients", new IPEndPoint(IPAddress.Parse("10.0.0.1"), 4242)) { Access = new KnownAccess(memory) };
            var request = new RequestContext(client, 1, "client", CancellationToken.None) { AccessControl = _accessControl };
            for (var i = 0; i < 3; i++)
            {
                Assert.True(request.IsAllowed(AclOperation.Write, Orders));
                Assert.False(request.IsAllowed(AclOperation.Write, Resource.Topic("bills")));
            }

            Assert.EndsWith(others == 0 ? "Write Topic:orders Success" : "Write Topic:<other> Success", Assert.Single(_recorded, r => r.StartsWith("access.granted", StringComparison.Ordinal)), StringComparison.Ordinal);
            Assert.InRange(memory.Used - others, 1, others == 0 ? 300 : 50);
            client.Access.Forget();
            Assert.Equal(others, memory.Used);
        }
    }

    [Fact]
    public async Task A_decision_that_was_made_before_allocates_nothing()
    {
        await _quorum.ProposeAsync(new CreateAcls(Guid.NewGuid(), [Rule(AclOperation.Write)]), TestContext.Current.CancellationToken);
        var request = Request();
        var granted = 0;
        void AskOften()
        {
            for (var i = 0; i < 1000; i++)
            {
                granted += _accessControl.Ask(request, AclOperation.Write, Orders, isListed: false) ? 1 : 0;
            }
        }

        AskOften();
        Assert.Equal(1000, granted);
        Assert.Equal(0, Allocations.Of(AskOften));
    }

    [Fact]
    public void A_client_that_names_many_resources_is_answered_rightly_and_not_remembered_without_end()
    {
        _client.Principal = Principal.User("admin");
        for (var i = 0; i < 5000; i++)
        {
            Assert.True(Ask(AclOperation.Read, Resource.Topic($"t{i}")));
        }

        _client.Principal = Principal.Anonymous;
        Assert.False(Ask(AclOperation.Read, Resource.Topic("t1")));
        Assert.False(Ask(AclOperation.Read, Resource.Topic("t4999")));
    }

    [Fact]
    public void A_handler_cannot_ask_for_a_right_that_it_does_not_declare()
    {
        var request = Request() with { RequiredAccess = RequiredAccess.Of((AclOperation.Read, AclResourceType.Group)) };
        Assert.False(request.IsAllowed(AclOperation.Read, Resource.Group("g")));
        Assert.Throws<InvalidOperationException>(() => request.IsAllowed(AclOperation.Delete, Resource.Group("g")).IsGranted);
    }

    void IAuditTrail.Record(AuditEvent happened) => _recorded.Add($"{happened.Type} {happened.Origin.User} {happened.Origin.ClientIp} {happened.Action} {happened.Resource} {happened.Result}");

    ValueTask<string?> IAuditTrail.RecordOnDiskAsync(AuditEvent happened) => throw new NotSupportedException();

    IAuditRoom? IAuditTrail.TakeRoom(IReadOnlyList<AuditEvent> events, bool freesDisk) => throw new NotSupportedException();

    private static AclRule Rule(AclOperation operation) => GuardedBroker.Allow(IPAddress.Parse("10.0.0.1"), operation, AclResourceType.Topic, "orders");

    private RequestContext Request() => new(_client, 9, "client", CancellationToken.None) { AccessControl = _accessControl };

    private bool Ask(AclOperation operation, Resource resource) => Request().IsAllowed(operation, resource);
}
