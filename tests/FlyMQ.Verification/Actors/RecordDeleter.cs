using FlyMQ.Protocol;
using FlyMQ.Protocol.Messages.Data;
using FlyMQ.Verification.Model;
using FlyMQ.Verification.Running;

namespace FlyMQ.Verification.Actors;

/// <summary>Moves the starts of logs forward, into the middle of batches too, and keeps the disk from filling up.</summary>
internal sealed class RecordDeleter(Load load, Random random)
{
    private const short Version = 2;

    private readonly PatientClient _client = new(load, "deleter");

    public async Task RunAsync(CancellationToken stop)
    {
        while (!stop.IsCancellationRequested)
        {
            await Task.Delay(20, CancellationToken.None);
            await load.RestAsync(random, times: 4);
            foreach (var partition in load.Topics.Choose(random, 8))
            {
                if (partition.ChooseDeletion(random) is { } offset)
                {
                    await DeleteAsync(partition, offset);
                }
            }
        }
    }

    private async Task DeleteAsync(PartitionLedger partition, long offset)
    {
        // DeleteRecords names the topic, so the topic must not be replaced meanwhile.
        if (!partition.Topic.TryEnterByName())
        {
            return;
        }

        var request = new DeleteRecordsRequest
        {
            Topics = [new() { Name = partition.Topic.Name, Partitions = [new() { PartitionIndex = partition.Index, Offset = offset }] }], TimeoutMs = 60_000,
        };
        await _client.AskAsync<bool>(async connection =>
        {
            var answer = (await connection.AskAsync(request, Version)).Topics[0].Partitions[0];
            if (answer.ErrorCode == ErrorCode.None)
            {
                partition.Deleted(offset, answer.LowWatermark);
            }
            else if (!load.IsPassing(answer.ErrorCode))
            {
                partition.Report(Wrong.Refused, offset, "records to be deleted", $"{answer.ErrorCode}");
                return true;
            }

            return answer.ErrorCode == ErrorCode.None || partition.IsOver ? true : null;
        }, partition);
        partition.Topic.LeaveByName();
    }
}
