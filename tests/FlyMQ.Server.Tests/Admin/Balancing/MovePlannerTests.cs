using FlyMQ.Admin.Balancing;
using FlyMQ.Admin.Contracts;
using FlyMQ.Admin.Routing;

namespace FlyMQ.Server.Tests.Admin.Balancing;

public sealed class MovePlannerTests
{
    private const long MiB = 1 << 20,
        Plenty = 1L << 50;

    private static IEnumerable<int> Seeds => Enumerable.Range(0, 150);

    [Fact]
    public void A_balance_uses_all_racks_ignores_the_order_of_its_input_and_leaves_nothing_for_a_second() =>
        Assert.All(Seeds, seed =>
        {
            var layout = RandomLayout(seed, racks: 1 + (seed % 4));
            var plan = Balance(layout);
            var after = Apply(layout, plan);

            var racks = layout.Nodes.ToDictionary(n => n.Id, n => n.Rack);
            Assert.Equal(
                layout.Partitions.Select(p => p.Replicas.Length),
                after.Partitions.Select(p => p.Replicas.Length)
            );
            Assert.All(after.Partitions, p =>
                Assert.Equal(
                    Math.Min(p.Replicas.Length, racks.Values.Distinct().Count()),
                    p.Replicas.DistinctBy(n => racks[n]).Count()
                )
            );
            Assert.Equal(Told(plan), Told(Balance(new([.. layout.Nodes.Reverse()], [.. layout.Partitions.Reverse()]))));
            Assert.Empty(Told(Balance(after)));
        });

    [Fact]
    public void A_balance_evens_out_bytes_replicas_and_leaders_and_copies_little_more_than_it_must() =>
        Assert.All(Seeds, seed =>
        {
            var plan = Balance(RandomLayout(seed, racks: 1));

            var loads = plan.Nodes.Select(n => n.After).ToList();
            var mean = loads.Average(l => l.Bytes);
            Assert.All(loads, l => Assert.InRange(l.Bytes / mean, 0.8, 1.2));
            Assert.InRange(loads.Max(l => l.Replicas) - loads.Min(l => l.Replicas), 0, 3);
            Assert.InRange(loads.Max(l => l.Leaders) - loads.Min(l => l.Leaders), 0, 4);
            Assert.InRange(plan.Bytes, 0, 1.1 * plan.Nodes.Sum(n => Math.Max(0, mean - n.Before.Bytes)));
        });

    [Fact]
    public void A_drain_copies_the_replicas_of_its_node_and_no_others_also_if_that_is_dead() =>
        Assert.All(Seeds, seed =>
        {
            var layout = With(RandomLayout(seed, racks: 1 + (seed % 4)), 2, n => n with { IsUp = seed % 3 == 0 });
            var plan = Drain(layout, 2);

            Assert.DoesNotContain(2, Apply(layout, plan).Partitions.SelectMany(p => p.Replicas));
            Assert.All(plan.Moves, move =>
            {
                Assert.Equal([2], move.From!.Except(move.To));
                Assert.Single(move.To.Except(move.From!));
            });
        });

    [Fact]
    public void A_cordoned_node_gets_nothing_and_a_balance_takes_nothing_from_it() => Assert.All(Seeds, seed =>
        {
            var layout = RandomLayout(seed, racks: 1 + (seed % 4)).Cordoning([2]);
            Assert.All(
                Balance(layout)
                    .Moves.Concat(
                        Drain(layout with { Nodes = [.. layout.Nodes, new(9, null, true, Plenty)] }, 3).Moves
                    ),
                move => Assert.Equal(move.From!.Contains(2), move.To.Contains(2))
            );
        });

    [Fact]
    public void A_drain_moves_all_but_the_offline_partitions_and_names_those()
    {
        LayoutPartition[] partitions =
        [
            new("orders", 0, [3, 1], MiB),
            new("lost", 0, [3], MiB) { IsOffline = true },
            new("elsewhere", 0, [2], MiB) { IsOffline = true },
        ];

        var plan = Drain(new ClusterLayout(Nodes(4), partitions), 3);

        Assert.Equal(["orders"], plan.Moves.Select(move => move.Topic));
        Assert.Equal(["lost-0"], plan.Offline!);
    }

    [Fact]
    public void A_small_disk_gets_only_what_fits() => Assert.All(Seeds, seed =>
        {
            var layout = With(RandomLayout(seed, racks: 1 + (seed % 4)), 4, n => n with { RoomBytes = 150 * MiB });
            var held = Apply(layout, Balance(layout)).Partitions.Where(p => p.Replicas.Contains(4));
            Assert.InRange(held.Sum(p => p.Bytes), 1, 150 * MiB);
        });

    [Fact]
    [Trait("long", "sizes")]
    public void Two_new_nodes_get_their_share_of_each_topic_among_10000_partitions_with_the_fewest_moves()
    {
        var layout = new ClusterLayout(
            Nodes(5),
            [
                .. Enumerable
                    .Range(0, 10_000)
                    .Select(i => new LayoutPartition(
                        $"t{i / 1000}",
                        i % 1000,
                        [1 + (i % 3), 1 + ((i + 1) % 3), 1 + ((i + 2) % 3)],
                        0
                    )),
            ]
        );
        var plan = Balance(layout);

        Assert.All(plan.Nodes, n => Assert.Equal(new NodeLoad(6000, 2000, 0), n.After));
        Assert.Equal(12_000, plan.Moves.Sum(m => m.To.Except(m.From!).Count()));
        Assert.All(plan.Moves.Where(m => m.To.Contains(5)).CountBy(m => m.Topic), topic =>
            Assert.InRange(topic.Value, 550, 650)
        );
    }

    [Fact]
    public void A_new_node_gets_its_share_of_a_small_topic_beside_many_empty_partitions()
    {
        static IEnumerable<LayoutPartition> Topic(string name, int partitions, long bytes) =>
            Enumerable.Range(0, partitions).Select(i => new LayoutPartition(name, i, [1, 2, 3], bytes));
        var plan = Balance(
            new ClusterLayout(Nodes(4), [.. Topic("__consumer_offsets", 50, 0), .. Topic("orders", 8, 2000)])
        );

        Assert.InRange(plan.Moves.Count(m => m.Topic == "orders" && m.To.Contains(4)), 5, 7);
    }

    [Fact]
    public void The_partitions_of_a_single_node_get_copies_when_asked()
    {
        var layout = new ClusterLayout(
            Nodes(3),
            [.. Enumerable.Range(0, 6).Select(i => new LayoutPartition("t", i, [1], MiB))]
        );
        Assert.Equal(6, Balance(layout).Scarce);

        var plan = Balance(layout, replicas: 3);
        Assert.All(plan.Nodes, n => Assert.Equal(new NodeLoad(6, 2, 6 * MiB), n.After));
        Assert.Equal((0, 12 * MiB), (plan.Scarce, plan.Bytes));
        Assert.Empty(
            Balance(layout with { Partitions = [.. layout.Partitions.Select(p => p with { IsMoving = true })] }).Moves
        );
    }

    [Fact]
    public void What_is_not_possible_is_refused_with_its_reason()
    {
        var orders = new LayoutPartition("orders", 0, [1, 2, 3], 10 * MiB) { MinInSync = 2 };
        var layout = new ClusterLayout(Nodes(4), [orders]);
        var full = With(layout, 4, n => n with { RoomBytes = 9 * MiB });
        static List<PartitionMove> Move(ClusterLayout on, params int[] to) =>
            MoveRules.Accept(on, [new("orders", 0, to)]);

        Refused("orders-0 would have 2 of 3 replicas", () => Drain(layout, 3, 4));
        Refused("orders-0 would have 4 of 5 replicas", () => Balance(layout, replicas: 5));
        Refused("node 4 would have to take 10 MiB or more, and has room for 9 MiB", () => Drain(full, 3));
        Refused("node 4 would have to take 10 MiB", () => Move(full, 1, 2, 4));
        Refused("no leader", () => Move(layout with { Partitions = [orders with { IsOffline = true }] }, 1, 2, 4));
        Refused("Node 4 is cordoned", () => Drain(layout.Cordoning([4]), 3));
        Refused("Node 4 is cordoned", () => Move(layout.Cordoning([4]), 1, 2, 4));
        Refused("Node 3 has replicas, and is not up", () => Balance(With(layout, 3, n => n with { IsUp = false })));
        Refused("Node 4 is not up", () => Move(With(layout, 4, n => n with { IsUp = false }), 1, 2, 4));
        Refused("min.insync.replicas asks for 2", () => Move(layout, 1));
        Refused("each once: 1, 2, 3, 4", () => Move(layout, 1, 1, 2));
        Refused("each once: 1, 2, 3, 4", () => Move(layout, 1, 9));
        Refused("Plan again", () => MoveRules.Accept(layout, [new("orders", 0, [1, 2], From: [1, 2, 4])]));
        Refused("does not exist", () => MoveRules.Accept(layout, [new("orders", 1, [1, 2])]));
        Assert.Empty(Move(full, 1, 2, 3));
    }

    private static void Refused(string reason, Func<object> attempt) =>
        Assert.Contains(reason, Assert.Throws<ApiException>(attempt).Message, StringComparison.Ordinal);

    private static MovePlan Balance(ClusterLayout layout, int replicas = 1) =>
        MovePlanner.Balance(layout, replicas, TestContext.Current.CancellationToken);

    private static MovePlan Drain(ClusterLayout layout, params int[] nodes) =>
        MovePlanner.Drain(layout, nodes, TestContext.Current.CancellationToken);

    private static IEnumerable<string> Told(MovePlan plan) =>
        plan.Moves.Select(m => $"{m.Topic}-{m.Partition} {string.Join(',', m.To)}");

    private static List<LayoutNode> Nodes(int count, int racks = 1) =>
        [.. Enumerable.Range(1, count).Select(id => new LayoutNode(id, $"r{id % racks}", IsUp: true, Plenty))];

    private static ClusterLayout With(ClusterLayout layout, int node, Func<LayoutNode, LayoutNode> change) =>
        layout with
        {
            Nodes = [.. layout.Nodes.Select(n => n.Id == node ? change(n) : n)],
        };

    /// <summary>Three nodes have all replicas, of which half are empty. One to five nodes are new.</summary>
    private static ClusterLayout RandomLayout(int seed, int racks)
    {
        var random = new Random(seed);
        LayoutPartition Partition(int i) =>
            new(
                $"t{i % 7}",
                i / 7,
                [.. Enumerable.Range(1, 3).OrderBy(_ => random.Next()).Take(random.Next(1, 4))],
                random.Next(2) * random.NextInt64(100 * MiB)
            );
        return new(Nodes(random.Next(4, 9), racks), [.. Enumerable.Range(0, random.Next(80, 160)).Select(Partition)]);
    }

    private static ClusterLayout Apply(ClusterLayout layout, MovePlan plan)
    {
        var targets = MoveRules.Accept(layout, plan.Moves).ToDictionary(m => (m.Topic, m.Partition), m => m.To);
        return layout with
        {
            Partitions =
            [
                .. layout.Partitions.Select(p =>
                    p with
                    {
                        Replicas = [.. targets.GetValueOrDefault((p.Topic, p.Index), p.Replicas)],
                    }
                ),
            ],
        };
    }
}
