using System.Diagnostics;
using Confluent.Kafka;

namespace FlyMQ.Compatibility.Clients;

/// <summary>A <see cref="Transformation"/> with librdkafka, which has transactions of version 1.</summary>
internal static class ConfluentTransformer
{
    public static readonly TimeSpan Limit = TimeSpan.FromMinutes(2);

    /// <summary>Fences the earlier producers of the id.</summary>
    public static IProducer<string, string> StartProducer(string bootstrap, string transactionalId)
    {
        ProducerConfig config = new()
        {
            BootstrapServers = bootstrap,
            TransactionalId = transactionalId,
            TransactionTimeoutMs = (int)Limit.TotalMilliseconds,
            RetryBackoffMs = 10,
        };
        var producer = new ProducerBuilder<string, string>(config).SetLogHandler((_, _) => { }).Build();
        try
        {
            producer.InitTransactions(Limit);
            return producer;
        }
        catch (KafkaException)
        {
            producer.Dispose();
            throw;
        }
    }

    /// <returns>The number of aborted records.</returns>
    public static int Run(string bootstrap, Transformation job)
    {
        ConsumerConfig config = new()
        {
            BootstrapServers = bootstrap,
            GroupId = job.Group,
            EnableAutoCommit = false,
            AutoOffsetReset = AutoOffsetReset.Earliest,
            FetchWaitMaxMs = 20,
        };
        using var producer = StartProducer(bootstrap, job.Group);
        using var consumer = new ConsumerBuilder<string, string>(config).SetLogHandler((_, _) => { }).Build();
        consumer.Subscribe(job.Input);
        var aborted = 0;
        for (int done = 0, transactions = 1; done < job.Count; transactions++)
        {
            var records = Take(consumer, Math.Min(Transformation.Size, job.Count - done));
            var partitions = records.GroupBy(record => record.TopicPartition, record => record.Offset).ToList();
            producer.BeginTransaction();
            foreach (var record in records)
            {
                producer.Produce(
                    new TopicPartition(job.Output, record.Partition),
                    new() { Key = record.Message.Key, Value = record.Message.Value.ToUpperInvariant() }
                );
            }

            producer.SendOffsetsToTransaction(
                partitions.Select(offsets => new TopicPartitionOffset(offsets.Key, offsets.Last() + 1)),
                consumer.ConsumerGroupMetadata,
                Limit
            );
            if (transactions % Transformation.AbortEvery != 0)
            {
                producer.CommitTransaction(Limit);
                done += records.Count;
                continue;
            }

            Assert.Equal(0, producer.Flush(Limit));
            producer.AbortTransaction(Limit);
            aborted += records.Count;
            partitions.ForEach(offsets => consumer.Seek(new TopicPartitionOffset(offsets.Key, offsets.First())));
        }

        consumer.Close();
        return aborted;
    }

    private static List<ConsumeResult<string, string>> Take(IConsumer<string, string> consumer, int count)
    {
        List<ConsumeResult<string, string>> records = [];
        for (var clock = Stopwatch.StartNew(); records.Count < count; )
        {
            Assert.True(clock.Elapsed < Limit, $"only {records.Count} of {count} records have come");
            if (consumer.Consume(TimeSpan.FromMilliseconds(100)) is { } record)
            {
                records.Add(record);
            }
        }

        return records;
    }
}
