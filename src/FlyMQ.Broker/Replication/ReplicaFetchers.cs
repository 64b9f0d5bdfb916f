using System.Buffers;
using FlyMQ.Broker.Limits;
using FlyMQ.Metadata.Nodes;
using FlyMQ.Partitions;
using FlyMQ.Partitions.Follower;
using FlyMQ.Records;
using FlyMQ.Storage;

namespace FlyMQ.Broker.Replication;

/// <summary>Runs a <see cref="ReplicaFetcher"/> for each other node, on a connection of its own.</summary>
internal sealed class ReplicaFetchers(
    INodeNetwork nodes,
    ILogStore logs,
    Action<Partition, LeaderEpoch> discard,
    WorkThreads threads,
    TimeProvider time,
    ReplicationEvents events
)
{
    /// <summary>After this the fetcher says how far it has flushed, and goes on.</summary>
    private const int FlushWaitMs = 500;

    private static readonly TimeSpan RetryPause = TimeSpan.FromMilliseconds(50);
    private static readonly TimeSpan ConnectPause = TimeSpan.FromMilliseconds(200);

    /// <summary>A cut network closes no connection. An answer of some MiB has to arrive within this time.</summary>
    private static readonly TimeSpan AnswerTimeout = TimeSpan.FromSeconds(8);

    private readonly Dictionary<int, ReplicaFetcher> _fetchers = nodes.Peers.ToDictionary(
        peer => peer,
        _ => new ReplicaFetcher(logs, discard)
    );

    /// <summary>Fetches a partition from its leader, and from no other node.</summary>
    public void OnAssigned(Partition partition, int leader)
    {
        foreach (var (node, fetcher) in _fetchers)
        {
            if (node == leader)
            {
                fetcher.Follow(partition, partition.View.LeaderEpoch);
            }
            else
            {
                fetcher.Forget(partition.Id);
            }
        }
    }

    public void Start(BackgroundLoops loops, long brokerEpoch)
    {
        foreach (var (node, fetcher) in _fetchers)
        {
            loops.Start($"Fetching from node {node}", ending => RunAsync(node, fetcher, brokerEpoch, ending));
        }
    }

    private async Task RunAsync(int node, ReplicaFetcher fetcher, long brokerEpoch, CancellationToken ending)
    {
        using var connection = nodes.Connect(node);
        var request = new ArrayBufferWriter<byte>();
        var hasFailed = false;
        while (true)
        {
            // Followers are not paced as producers are, so they get the memory that the settler frees first.
            await logs.WaitForRoomAsync(ending).ConfigureAwait(false);
            await threads.EnterAsync();
            request.ResetWrittenCount();
            fetcher.WriteFetch(request, brokerEpoch);
            ReadOnlyMemory<byte> answer;
            try
            {
                using var timeout = new CancellationTokenSource(AnswerTimeout, time);
                using var given = ending.UnsafeRegister(static t => ((CancellationTokenSource)t!).Cancel(), timeout);
                answer = await connection
                    .AskAsync(NodeApi.ReplicaFetch, request.WrittenMemory, timeout.Token)
                    .ConfigureAwait(false);
            }
            catch (Exception e) when (e is IOException or OperationCanceledException)
            {
                ending.ThrowIfCancellationRequested();
                if (!hasFailed && fetcher.HasPartitions)
                {
                    hasFailed = true;
                    events.CannotFetch(node, e.Message);
                }

                fetcher.ResetSession();
                await Task.Delay(ConnectPause, time, ending).ConfigureAwait(false);
                continue;
            }

            if (hasFailed)
            {
                hasFailed = false;
                events.FetchesAgain(node);
            }

            await threads.EnterAsync();
            var mayGoOn = fetcher.Apply(answer);
            await fetcher.WhenFlushedAsync(FlushWaitMs).ConfigureAwait(false);
            if (!mayGoOn)
            {
                await Task.Delay(RetryPause, time, ending).ConfigureAwait(false);
            }
        }
    }
}
