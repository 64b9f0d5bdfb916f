using FlyMQ.Coordination.Groups;
using FlyMQ.Coordination.Transactions;

namespace FlyMQ.Coordination.Tests;

[Collection(nameof(ChargedMemoryTests))]
public sealed class TransactionalIdMemoryTests(ITestOutputHelper output) : ITransactionListener
{
    /// <summary>A table has just doubled at the first size, and is full at the second.</summary>
    [Theory]
    [InlineData(17_520, 0, 210)]
    [InlineData(36_353, 0, 210)]
    [InlineData(17_520, 2, 850)]
    public void An_id_takes_no_more_than_it_is_charged(int count, int partitions, int mostBytes)
    {
        var (context, memory) = (new Scene().Context, new GroupMemory(long.MaxValue));
        var shard = new TransactionShard(new TransactionOptions(), () => 1, this, memory, memory);
        var before = GC.GetTotalMemory(forceFullCollection: true);

        for (var i = 0; i < count; i++)
        {
            var (id, host, producer) = ($"sink-0-{i:D8}", $"/10.0.0.{i % 3}", default(ProducerIdentity));
            Run(effects => producer = shard.Init(id, 1000, ProducerIdentity.None, effects, context, host).Producer);
            foreach (var partition in Enumerable.Range(0, partitions))
            {
                Run(effects => shard.Add(id, producer, [($"orders-{partition}", partition)], effects, context));
            }
        }

        shard.NextDeadlineMs();
        var taken = (GC.GetTotalMemory(forceFullCollection: true) - before) / count;
        output.WriteLine($"{taken} bytes are taken, and {memory.Used / count} are charged.");
        Assert.InRange(memory.Used / count, taken, mostBytes);
        Assert.Equal(count, shard.Entries.Count);

        void Run(Action<Effects> decide)
        {
            var effects = new Effects();
            decide(effects);
            shard.Apply(Assert.Single(effects.Records), context, effects);
        }
    }

    void ITransactionListener.Decided(string transactionalId, TransactionState state) { }

    void ITransactionListener.Completed(bool isCommitted) { }

    void ITransactionListener.TimedOut(string transactionalId, TransactionState state) { }
}
