using System.Buffers;
using FlyMQ.Base.Jobs;
using FlyMQ.Base.Threads;
using FlyMQ.Metadata;
using FlyMQ.Metadata.Control;
using FlyMQ.Partitions;
using FlyMQ.Partitions.Follower;
using FlyMQ.Quorum.Nodes;
using FlyMQ.Records;
using FlyMQ.Storage;

namespace FlyMQ.Replication;

/// <summary>Runs a <see cref="ReplicaFetcher"/> for each node that leads partitions of this one, on a connection of its own.</summary>
/// <param name="fetched">Told whether a node answers.</param>
internal sealed class ReplicaFetchers(
    INodeNetwork nodes,
    IMetadataQuorum metadata,
    ControllerOptions options,
    Action<int, bool> fetched,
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

    // Guards the table and the start.
    private readonly Lock _gate = new();
    private readonly Dictionary<int, Source> _sources = [];
    private (Job Job, long BrokerEpoch)? _started;

    private long NowMs => (long)time.GetElapsedTime(0).TotalMilliseconds;

    /// <summary>Fetches a partition from its leader, and from no other node.</summary>
    /// <param name="leader">Negative if there is none to follow.</param>
    public void OnAssigned(Partition partition, int leader)
    {
        lock (_gate)
        {
            if (leader >= 0 && !_sources.ContainsKey(leader))
            {
                _sources[leader] = new Source(new ReplicaFetcher(logs, discard), new Signal(time));
                StartLoop(leader, _sources[leader]);
            }

            foreach (var (node, source) in _sources)
            {
                if (node == leader)
                {
                    source.Fetcher.Follow(partition, partition.View.LeaderEpoch);
                    source.Followed.Set();
                }
                else
                {
                    source.Fetcher.Forget(partition.Id);
                }
            }
        }
    }

    public void Start(Job job, long brokerEpoch)
    {
        lock (_gate)
        {
            _started = (job, brokerEpoch);
            foreach (var (node, source) in _sources)
            {
                StartLoop(node, source);
            }
        }
    }

    private void StartLoop(int node, Source source)
    {
        if (_started is var (job, brokerEpoch))
        {
            job.Start($"fetching from node {node}", ending => RunAsync(node, source, brokerEpoch, ending));
        }
    }

    private async Task RunAsync(int node, Source source, long brokerEpoch, CancellationToken ending)
    {
        while (true)
        {
            await source.Followed.WaitAsync(Timeout.InfiniteTimeSpan, ending).ConfigureAwait(false);
            await FetchAsync(node, source.Fetcher, brokerEpoch, ending).ConfigureAwait(false);
            source.Fetcher.ResetSession();
            fetched(node, true);
        }
    }

    /// <summary>Ends, and closes its connection, when the node leads no partition of this one any more.</summary>
    private async Task FetchAsync(int node, ReplicaFetcher fetcher, long brokerEpoch, CancellationToken ending)
    {
        using var connection = nodes.Connect(node);
        var request = new ArrayBufferWriter<byte>();
        var attempts = new FetchAttempts(options);
        while (fetcher.HasPartitions || (attempts.IsUnreachable && metadata.Image.BrokerOrNull(node) is not null))
        {
            // Followers are not paced as producers are, so they get the memory that the settler frees first.
            await logs.WaitForRoomAsync(ending).ConfigureAwait(false);
            await threads.EnterAsync();
            request.ResetWrittenCount();
            fetcher.Halvings = attempts.Halvings;
            fetcher.WriteFetch(request, brokerEpoch);
            var (askedAtMs, silence) = (NowMs, TimeSpan.FromMilliseconds(attempts.SilenceMs));
            ReadOnlyMemory<byte> answer;
            try
            {
                answer = await connection
                    .AskAsync(NodeApi.ReplicaFetch, request.WrittenMemory, silence, ending)
                    .ConfigureAwait(false);
            }
            catch (Exception e) when (e is IOException or OperationCanceledException)
            {
                ending.ThrowIfCancellationRequested();
                if (!attempts.HasFailed && fetcher.HasPartitions)
                {
                    events.CannotFetch(node, e.Message);
                }

                attempts.OnFailure(askedAtMs, NowMs);
                fetched(node, !attempts.IsUnreachable);
                fetcher.ResetSession();
                await Task.Delay(ConnectPause, time, ending).ConfigureAwait(false);
                continue;
            }

            if (attempts.HasFailed)
            {
                events.FetchesAgain(node);
                fetched(node, true);
            }

            attempts.OnAnswer(answer.Length, askedAtMs, NowMs);
            await threads.EnterAsync();
            var mayGoOn = fetcher.Apply(answer);
            fetcher.IsEarly = mayGoOn && attempts.FetchesEarly;
            await fetcher.WhenFlushedAsync(FlushWaitMs).ConfigureAwait(false);
            if (!mayGoOn)
            {
                await Task.Delay(RetryPause, time, ending).ConfigureAwait(false);
            }
        }
    }

    private sealed record Source(ReplicaFetcher Fetcher, Signal Followed);
}
