using FlyMQ.Protocol;
using FlyMQ.TestKit.Wire;
using static FlyMQ.TestKit.Wire.Words;

namespace FlyMQ.Broker.Tests.Data;

/// <summary>Tails with very many small batches. Each fetch of 60 bytes held all of them, and a crowd of such fetches took gigabytes. The broker settles nothing here.</summary>
public sealed class TinyBatchesTests(ProduceTimeoutTests.StillBroker broker) : IClassFixture<ProduceTimeoutTests.StillBroker>
{
    private const int Partitions = 12, BatchesOfPartition = 3000;

    [Fact]
    public async Task An_answer_has_a_bounded_number_of_batches_of_the_tails_and_the_next_ones_have_the_rest()
    {
        await using var client = await broker.ConnectAsync();
        await client.CreateAsync("tiny", Partitions);
        var values = Enumerable.Range(0, BatchesOfPartition).Select(i => $"{i}").ToList();
        var fetch = Fetch("tiny", 0, maxBytes: 50 << 20);
        fetch.Topics[0].Partitions = [.. Enumerable.Range(0, Partitions).Select(p => Fetch("tiny", 0, p).Topics[0].Partitions[0])];
        for (var partition = 0; partition < Partitions; partition++)
        {
            var produce = Produce("tiny", []);
            produce.TopicData[0].PartitionData = [.. values.Select(value => Produce("tiny", Batches.Of(value), partition).TopicData[0].PartitionData[0])];
            var producing = client.AskAsync(produce, 12);
            while (await Task.WhenAny(producing, Task.Delay(10, TestContext.Current.CancellationToken)) != producing)
            {
                broker.Flush();
            }

            Assert.All((await producing).Responses[0].PartitionResponses, answer => Assert.Equal(ErrorCode.None, answer.ErrorCode));
        }

        // A full answer does not wait for more bytes.
        (fetch.MinBytes, fetch.MaxWaitMs) = (int.MaxValue, int.MaxValue);
        var read = Enumerable.Range(0, Partitions).Select(_ => new List<string>()).ToList();
        while (read.Any(partition => partition.Count < BatchesOfPartition))
        {
            var answers = (await client.AskAsync(fetch, 12)).Responses[0].Partitions.Select(answer => answer.Values()).ToList();
            Assert.InRange(answers.Max(answer => answer.Length), 1, 2048);
            Assert.InRange(answers.Sum(answer => answer.Length), 1, 16_384 + 2048);
            for (var partition = 0; partition < Partitions; partition++)
            {
                read[partition].AddRange(answers[partition]);
                fetch.Topics[0].Partitions[partition].FetchOffset = read[partition].Count;
            }

            fetch.MinBytes = 0;
        }

        Assert.All(read, partition => Assert.Equal(values, partition));
    }
}
