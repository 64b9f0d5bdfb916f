using FlyMQ.Protocol;
using FlyMQ.Protocol.Messages.Data;
using FlyMQ.Verification.Model;
using FlyMQ.Verification.Running;

namespace FlyMQ.Verification.Actors;

/// <summary>Looks up offsets by time, of records that were read before.</summary>
internal sealed class TimeSeeker(Load load, Random random)
{
    private const short Version = 7;

    private readonly PatientClient _client = new(load, "seeker");

    public async Task RunAsync(CancellationToken stop)
    {
        while (!stop.IsCancellationRequested)
        {
            await Task.Delay(random.Next(10), CancellationToken.None);
            await load.RestAsync(random, times: 8);
            foreach (var partition in load.Topics.Choose(random, 8))
            {
                if (partition.ChooseTime(random) is { } time)
                {
                    await SeekAsync(partition, time.TimestampMs, time.Offset, time.Start);
                }
            }
        }
    }

    private async Task SeekAsync(PartitionLedger partition, long timestampMs, long expected, long knownStart)
    {
        var epoch = partition.Route.Epoch;
        ListOffsetsRequest For(long time) => new()
        {
            ReplicaId = -1, Topics = [new() { Name = partition.Topic.Name, Partitions = [new() { PartitionIndex = partition.Index, CurrentLeaderEpoch = epoch, Timestamp = time }] }],
        };
        await _client.AskAsync<bool>(async connection =>
        {
            var answer = (await connection.AskAsync(For(timestampMs), Version)).Topics[0].Partitions[0];
            load.RequireRetriable(answer.ErrorCode, "a search by time");
            // A new leader may still have records that its predecessor had deleted without acknowledging it.
            var isDeleted = load.Context.IsCluster && answer.Offset >= 0 && answer.Offset < knownStart;
            if (answer.ErrorCode != ErrorCode.None || answer.Offset == expected || isDeleted)
            {
                return true;
            }

            // Deleted meanwhile, perhaps.
            var start = (await connection.AskAsync(For(-2), Version)).Topics[0].Partitions[0];
            if (start.ErrorCode == ErrorCode.None && start.Offset <= expected)
            {
                partition.Report(Wrong.TimeLookup, expected, $"offset {expected} for the time {timestampMs}", $"{answer.Offset} with the time {answer.Timestamp}");
            }

            return true;
        }, partition);
        Interlocked.Increment(ref load.Tally.TimeLookups);
    }
}
