using System.Runtime.InteropServices;
using FlyMQ.Broker.Limits;
using FlyMQ.Protocol;

namespace FlyMQ.Broker.Requests;

/// <summary>The memory that one connection holds for the <see cref="RequestTrace"/>s of its unanswered requests. Safe to use from any thread.</summary>
internal sealed class TraceShares
{
    private readonly Lock _lock = new();
    private Dictionary<RequestContext, List<MemoryBudget.Share>>? _ofRequest;
    private bool _hasEnded;

    public bool TryHold(RequestContext request, MemoryBudget memory, long bytes)
    {
        lock (_lock)
        {
            if (_hasEnded || memory.TryHold(bytes, request.Client.Network) is not { } share)
            {
                return false;
            }

            _ofRequest ??= new(ReferenceEqualityComparer.Instance);
            (CollectionsMarshal.GetValueRefOrAddDefault(_ofRequest, request, out _) ??= []).Add(share);
            return true;
        }
    }

    /// <summary>Called when a request is answered.</summary>
    public void Release(RequestContext request)
    {
        lock (_lock)
        {
            if (_ofRequest is not null && _ofRequest.Remove(request, out var shares))
            {
                shares.ForEach(static share => share.Dispose());
                _ofRequest.ShrinkIfSparse();
            }
        }
    }

    /// <summary>Called when the connection has ended. Its last requests may never be answered.</summary>
    public void End()
    {
        lock (_lock)
        {
            foreach (var share in _ofRequest?.Values.SelectMany(static shares => shares) ?? [])
            {
                share.Dispose();
            }

            (_ofRequest, _hasEnded) = (null, true);
        }
    }
}
