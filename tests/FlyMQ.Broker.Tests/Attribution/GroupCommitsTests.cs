using System.Runtime.CompilerServices;
using FlyMQ.Broker.Consumption;

namespace FlyMQ.Broker.Tests.Attribution;

public sealed class GroupCommitsTests
{
    /// <summary>Groups committed to 2,000 topics each, and deleted those offsets again. The counters stayed, and grew by 650 MB in half a minute.</summary>
    [Fact]
    public void Commits_beyond_the_bound_are_counted_together_until_there_is_room_again()
    {
        var commits = new GroupCommits(max: 2);
        var (orders, payments, returns) = (Guid.NewGuid(), Guid.NewGuid(), Guid.NewGuid());
        foreach (var topic in new[] { orders, payments, returns, Guid.NewGuid(), orders })
        {
            commits.Count("g", topic);
        }

        Assert.Equal([(orders, 2L), (payments, 1L), (Guid.Empty, 2L)], commits.Of("g"));
        commits.ForgetTopic(orders);
        commits.ForgetTopic(payments);
        commits.Count("h", returns);
        Assert.Equal([(Guid.Empty, 2L)], commits.Of("g"));
        Assert.Equal([(returns, 1L)], commits.Of("h"));
    }

    [Fact]
    public void The_table_has_the_pairs_that_a_plain_dictionary_has()
    {
        var random = new Random(1);
        var topics = Enumerable.Range(0, 6).Select(_ => Guid.NewGuid()).ToArray();
        var table = new GroupTopicTable<StrongBox<int>>();
        var model = new Dictionary<(string Group, Guid Topic), int>();
        for (var step = 0; step < 5000; step++)
        {
            var (group, topic) = ($"g{random.Next(6)}", topics[random.Next(topics.Length)]);
            switch (random.Next(8))
            {
                case 0:
                    Assert.Equal(Remove(pair => pair.Group == group), table.RemoveGroup(group).Select(box => box.Value).Order());
                    break;
                case 1:
                    Assert.Equal(Remove(pair => pair.Topic == topic), table.RemoveTopic(topic).Select(box => box.Value).Order());
                    break;
                default:
                    table.GetOrAdd(group, topic).Value = model[(group, topic)] = step;
                    break;
            }

            Assert.Equal((model.Count, model.Keys.DistinctBy(pair => pair.Group).Count()), (table.Pairs, table.Groups));
            Assert.All(model, pair => Assert.Equal(pair.Value, table.Find(pair.Key.Group, pair.Key.Topic)?.Value));
        }

        List<int> Remove(Func<(string Group, Guid Topic), bool> which)
        {
            var removed = model.Where(pair => which(pair.Key)).ToList();
            removed.ForEach(pair => model.Remove(pair.Key));
            return [.. removed.Select(pair => pair.Value).Order()];
        }
    }
}
