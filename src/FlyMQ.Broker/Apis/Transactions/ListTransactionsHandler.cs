using FlyMQ.Base.Text;
using FlyMQ.Broker.Requests;
using FlyMQ.Broker.Requests.Authorization;
using FlyMQ.Broker.Transactions;
using FlyMQ.Coordination.Transactions;
using FlyMQ.Metadata.Acls;
using FlyMQ.Protocol;
using FlyMQ.Protocol.Messages.Transactions;

namespace FlyMQ.Broker.Apis.Transactions;

/// <summary>
/// Handles ListTransactions (KIP-664): the ids that this node coordinates and the client may describe. Filters select
/// them by state, producer, duration (KIP-994) and a pattern (KIP-1152).
/// </summary>
internal sealed class ListTransactionsHandler(TransactionCoordinator transactions, TimeProvider time)
    : IApiHandler<ListTransactionsRequest, ListTransactionsResponse>
{
    /// <summary>Kafka has two further states, which no id is in for longer than a moment.</summary>
    private static readonly HashSet<string> States =
    [
        .. Enum.GetNames<TransactionStatus>(),
        "Dead",
        "PrepareEpochFence",
    ];

    /// <summary>One list is built at a time, because it takes memory and a pattern takes time.</summary>
    private readonly SemaphoreSlim _one = new(1);

    public RequiredAccess RequiredAccess { get; } =
        RequiredAccess.Of((AclOperation.Describe, AclResourceType.TransactionalId));

    public async ValueTask<ListTransactionsResponse> HandleAsync(
        ListTransactionsRequest request,
        RequestContext context
    )
    {
        await _one.WaitAsync(context.Aborted).ConfigureAwait(false);
        try
        {
            return await ListAsync(request, context).ConfigureAwait(false);
        }
        finally
        {
            _one.Release();
        }
    }

    private async ValueTask<ListTransactionsResponse> ListAsync(ListTransactionsRequest request, RequestContext context)
    {
        var (error, all) = await transactions.ListAsync(Asker.Of(context)).ConfigureAwait(false);
        await context.Client.Threads.Heavy.EnterAsync();
        TextPattern? pattern = null;
        if (request.TransactionalIdPattern is { Length: > 0 } text && (pattern = TextPattern.Of(text)) is null)
        {
            return new ListTransactionsResponse { ErrorCode = ErrorCode.InvalidRegularExpression };
        }

        var states = request.StateFilters.ToHashSet(StringComparer.Ordinal);
        var producers = request.ProducerIdFilters.ToHashSet(SeededComparer<long>.Instance);
        var nowMs = time.GetUtcNow().ToUnixTimeMilliseconds();
        var response = new ListTransactionsResponse
        {
            ErrorCode = error,
            UnknownStateFilters = [.. states.Where(state => !States.Contains(state))],
        };
        foreach (var (id, state) in all.OrderBy(listed => listed.Id, StringComparer.Ordinal))
        {
            context.Aborted.ThrowIfCancellationRequested();
            var status = state.Status.ToString();
            if (
                (states.Count == 0 || states.Contains(status))
                && (producers.Count == 0 || producers.Contains(state.Producer.Id))
                && (request.DurationFilter < 0 || nowMs - state.StartedMs > request.DurationFilter)
                && context.IsAllowedWithoutAudit(AclOperation.Describe, Resource.TransactionalId(id))
                && pattern?.IsMatch(id) != false
            )
            {
                response.TransactionStates.Add(
                    new()
                    {
                        TransactionalId = id,
                        ProducerId = state.Producer.Id,
                        TransactionState = status,
                    }
                );
            }
        }

        return response;
    }
}
