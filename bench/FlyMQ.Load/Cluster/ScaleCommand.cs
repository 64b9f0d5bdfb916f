using System.CommandLine;
using FlyMQ.Load.Compare;

namespace FlyMQ.Load.Cluster;

/// <summary>Runs the parts of <see cref="ScaleCosts"/>, each on a cluster of its own. One may fail without the other.</summary>
internal static class ScaleCommand
{
    public static Command Create()
    {
        var binary = new Option<string>("--binary") { DefaultValueFactory = _ => "dist/flymq" };
        var partitions = new Option<int>("--partitions")
        {
            DefaultValueFactory = _ => 10_000,
            Description = "0 leaves the cost of partitions out",
        };
        var nodes = new Option<int>("--nodes")
        {
            DefaultValueFactory = _ => 9,
            Description = "3 leaves the cost of further nodes out",
        };
        var limit = new Option<uint>("--limit-seconds") { DefaultValueFactory = _ => 600 };
        var command = new Command(
            "scale",
            "Measures what partitions and nodes cost a cluster of FlyMQ, and its failover"
        )
        {
            binary,
            partitions,
            nodes,
            limit,
        };
        command.SetAction(parsed =>
        {
            using var interruption = new Interruption(TimeSpan.FromSeconds(parsed.GetValue(limit)));
            var kind = BrokerKind.FlyMQ("flymq", Path.GetFullPath(parsed.GetValue(binary)!));
            var (partitionCount, nodeCount) = (parsed.GetValue(partitions), parsed.GetValue(nodes));
            Console.WriteLine("| what | FlyMQ |\n|---|---|");
            var isWhole =
                nodeCount <= LocalCluster.Voters
                || TryMeasure(kind, costs => costs.OfNodes(nodeCount), interruption.Token);
            isWhole &=
                partitionCount <= 0
                || TryMeasure(kind, costs => costs.OfPartitions(partitionCount), interruption.Token);
            return isWhole ? 0 : 1;
        });
        return command;
    }

    private static bool TryMeasure(BrokerKind kind, Action<ScaleCosts> measure, CancellationToken interrupted)
    {
        var work = Directory.CreateTempSubdirectory("flymq-scale-");
        try
        {
            using var cluster = new LocalCluster(kind, work.FullName, interrupted);
            cluster.GrowTo(LocalCluster.Voters);
            measure(new ScaleCosts(cluster));
            return true;
        }
        catch (Exception e) when (e is not OutOfMemoryException)
        {
            Console.WriteLine(
                $"| the rest of this part | {(interrupted.IsCancellationRequested ? "interrupted" : "failed")} |"
            );
            Console.Error.WriteLine(e.Message);
            return false;
        }
        finally
        {
            work.Delete(recursive: true);
        }
    }
}
