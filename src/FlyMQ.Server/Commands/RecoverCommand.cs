using FlyMQ.Base.Files;
using FlyMQ.Hosting.Options;
using FlyMQ.Hosting.Running;
using FlyMQ.Metadata;
using FlyMQ.Quorum.Raft;

namespace FlyMQ.Server.Commands;

/// <summary><c>flymq cluster recover</c>: makes the last voter a cluster again, and says what may be missing.</summary>
internal static class RecoverCommand
{
    /// <param name="alone">The survivor goes on as a single node.</param>
    /// <param name="isConfirmed">False only reports.</param>
    public static int Run(BrokerOptions options, bool alone, bool isConfirmed, CommandOutput output)
    {
        try
        {
            if (!File.Exists(Path.Combine(options.DataDir, FolderIdentity.FileName)))
            {
                throw new StartException(
                    $"{options.DataDir} is no data folder. Give the flags with which the node ran."
                );
            }

            using var folder = DataFolder.Open(options.DataDir);
            var node = options.Node.Id;
            FolderIdentity.Check(OsFiles.Instance, options.DataDir, node, isCluster: true);
            using var recovery = ClusterRecovery.Open(options.Metadata);
            if (alone)
            {
                RequireNoFurtherNodes(recovery, node);
            }

            Report(recovery, node, output.Out);
            if (!isConfirmed)
            {
                output.Out.WriteLine(
                    "Nothing was changed. If neither of the two can come back, run this again with --yes."
                );
                return CommandLine.Ok;
            }

            recovery.Commit(Guid.NewGuid(), alone);
            var lost = string.Join(" and ", recovery.Lost);
            output.Out.WriteLine(
                alone
                    ? $"Recovered. Start node {node} without cluster.nodes."
                    : $"Recovered. Start node {node} as before, and the nodes {lost} with empty data folders."
            );
            if (!alone && recovery.Image.Brokers.Keys.Except(recovery.Lost.Add(node)).ToList() is [_, ..] further)
            {
                output.Out.WriteLine(
                    $"Start node {string.Join(", ", further)} too. Partitions with a replica in sync there wait for it."
                );
            }

            if (recovery.Image.Tiers is not null && MetadataVersions.Of(recovery.Image) >= MetadataVersions.Backups)
            {
                output.Out.WriteLine("The cluster leaves its bucket alone until you run: flymq-cli tiering adopt");
            }

            output.Out.WriteLine($"Never start the old data folders of {lost} again.");
            return CommandLine.Ok;
        }
        catch (Exception error)
            when (error
                    is StartException
                        or ClusterFormationException
                        or InvalidDataException
                        or IOException
                        or UnauthorizedAccessException
            )
        {
            output.Error.WriteLine($"flymq: {error.Message}");
            return CommandLine.Failed;
        }
    }

    private static void RequireNoFurtherNodes(ClusterRecovery recovery, int node)
    {
        var holders = recovery.Image.Topics.Values.SelectMany(topic => topic.Partitions).SelectMany(p => p.Replicas);
        if (holders.Except(recovery.Lost.Add(node)).Order().ToList() is [_, ..] further)
        {
            throw new StartException(
                $"--alone would also give up the records on node {string.Join(", ", further)}. Recover without it."
            );
        }
    }

    private static void Report(ClusterRecovery recovery, int node, TextWriter text)
    {
        var (image, lost) = (recovery.Image, recovery.Lost);
        text.WriteLine(
            $"Cluster {image.ClusterIdText}: node {node} goes on, and the voters {string.Join(" and ", lost)} are given up."
        );
        text.WriteLine();
        var whole = image.PartitionCount;
        List("Only replicas that were out of sync are left. Their newest records are missing", p =>
            !IsGone(p) && p.Isr.Concat(p.Eligible).All(lost.Contains)
        );
        List("No replica is left. They begin again empty", IsGone);
        text.WriteLine(
            $"""
            {whole} of {image.PartitionCount} partitions keep a replica that was in sync. They have all records that were
            acknowledged with acks=all, and may lack the last ones with acks=1.

            That is by the last metadata of node {node}. If the other two went on without it, all that they did is missing
            too: records, offsets, transactions, topics, and changes of users and access rules. Deleted ones are back.

            """
        );

        bool IsGone(PartitionImage partition) => partition.Replicas.All(lost.Contains);

        void List(string heading, Func<PartitionImage, bool> isMeant)
        {
            var topics = (
                from topic in image.Topics.Values.OrderBy(topic => topic.Name, StringComparer.Ordinal)
                from partition in topic.Partitions.Index()
                where isMeant(partition.Item)
                group partition.Index by topic.Name
            ).ToList();
            if (topics.Count > 0)
            {
                whole -= topics.Sum(topic => topic.Count());
                text.WriteLine($"{heading}:");
                topics.ForEach(topic => text.WriteLine($"  {topic.Key}, partition {string.Join(", ", topic)}"));
                text.WriteLine();
            }
        }
    }
}
