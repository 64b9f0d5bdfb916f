using System.Runtime.InteropServices;
using FlyMQ.Broker.Limits;
using FlyMQ.Metadata.Acls;
using FlyMQ.Protocol;
using FlyMQ.Security;
using FlyMQ.Security.Acls;
using FlyMQ.Security.Audit;

namespace FlyMQ.Broker.Requests.Authorization;

/// <summary>
/// The decisions about a connection's client, so that its next produce or fetch neither asks the rules nor the audit trail again. They hold as long as no rule changes and the
/// client stays the same. Used by one request of the connection at a time, before the next one starts.
/// </summary>
/// <param name="memory">Is told what the connection remembers. Null in tests of handlers alone.</param>
internal sealed class KnownAccess(ConnectionMemory? memory)
{
    /// <summary>The resources that are remembered. Decisions about others are made each time.</summary>
    private const int Max = 1000;

    /// <summary>Longer names are not remembered. No topic has one.</summary>
    private const int LongestName = 249;

    /// <summary>About the memory of a decision, without the resource's name.</summary>
    private const int BytesOfDecision = 80;

    private Dictionary<Resource, Decision> _decisions = [];
    private object? _indexVersion;
    private Principal? _principal;
    private Decision _other;
    private RecordedAccesses? _recorded;
    private long _bytesOfDecisions;

    /// <summary>The decision about a resource; a new one is not made yet.</summary>
    /// <param name="index">The rules that hold now; null without an authorizer.</param>
    /// <param name="isKept">Whether to remember a new one. A list of all topics would leave no place for those that the client writes.</param>
    public ref Decision Of(in Resource resource, Principal principal, AclIndex? index, bool isKept)
    {
        if (!ReferenceEquals(index?.Version, _indexVersion) || !ReferenceEquals(principal, _principal))
        {
            _decisions.Clear();
            _decisions.ShrinkIfSparse();
            CountDecisions(-_bytesOfDecisions);
            (_indexVersion, _principal) = (index?.Version, principal);
        }

        ref var known = ref CollectionsMarshal.GetValueRefOrNullRef(_decisions, resource);
        if (!System.Runtime.CompilerServices.Unsafe.IsNullRef(ref known))
        {
            return ref known;
        }

        // A client may ask for thousands of resources that do not exist.
        if (isKept && _decisions.Count < Max && resource.Name.Length <= LongestName && memory is not { HasPlenty: false })
        {
            CountDecisions(BytesOfDecision + (sizeof(char) * resource.Name.Length));
            return ref CollectionsMarshal.GetValueRefOrAddDefault(_decisions, resource, out _);
        }

        _other = default;
        return ref _other;
    }

    /// <inheritdoc cref="RecordedAccesses.NameToRecord"/>
    public string? NameToRecord(Principal principal, in Resource resource, AclOperation operation)
    {
        _recorded ??= new RecordedAccesses();
        var before = _recorded.Bytes;
        var name = _recorded.NameToRecord(principal, (sbyte)resource.Type, resource.Name, (sbyte)operation, mayRemember: memory is not { IsFull: true });
        memory?.Add(_recorded.Bytes - before);
        return name;
    }

    /// <summary>Call when the connection has ended.</summary>
    public void Forget()
    {
        _decisions = [];
        CountDecisions(-_bytesOfDecisions);
        memory?.Add(-(_recorded?.Bytes ?? 0));
        _recorded = null;
        // A handler may still be asking, and nobody would give back what it adds.
        memory = null;
    }

    private void CountDecisions(long bytes)
    {
        _bytesOfDecisions += bytes;
        memory?.Add(bytes);
    }

    public struct Decision
    {
        public bool IsMade;

        public OperationSet Allowed;

        /// <summary>Operations that the audit trail knows of.</summary>
        public OperationSet Recorded;
    }
}
