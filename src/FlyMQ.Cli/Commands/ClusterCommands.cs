using System.CommandLine;
using FlyMQ.Admin.Contracts;
using FlyMQ.Cli.Connections;
using FlyMQ.Cli.Kubernetes;
using FlyMQ.Cli.Output;
using FlyMQ.Cli.Parsing;

namespace FlyMQ.Cli.Commands;

/// <summary><c>flymq-cli cluster</c> and <c>flymq-cli health</c>.</summary>
internal static class ClusterCommands
{
    private const string Healthy = "healthy";

    public static Command Create()
    {
        var describe = Describe();
        describe.Aliases.Add("status");
        return new("cluster", "Nodes, their replicas, configuration, clients and slow requests.")
        {
            describe,
            MoveCommands.Balance(),
            MoveCommands.Drain(),
            NodeCommands.Cordon(),
            NodeCommands.Uncordon(),
            MoveCommands.Moves(),
            NodeCommands.CanStop(),
            CanShrinkCommand.Create(),
            RollCommand.Create(),
            NodeCommands.FinalizeUpgrade(),
            NodeCommands.Remove(),
            ElectCommand.Create(),
            Configs(),
            SettingCommands.Alter(),
            SettingCommands.LogLevels(),
            SettingCommands.SetLogLevel(),
            Clients(),
            SlowRequests(),
        };
    }

    public static Command Health() =>
        new ApiCommand(
            "health",
            "Shows the cluster's health with its reasons. Ends with 1 unless it is healthy.",
            [],
            async run =>
            {
                var cluster = await run.Api.GetAsync<ClusterInfo>("cluster");
                run.Show(
                    new Answer(
                        Json.ObjectOf(
                            ("status", json => json.WriteStringValue(cluster.Status)),
                            ("problems", Json.ArrayOf(cluster.Problems))
                        ),
                        Grid.Of(
                            cluster.Problems.DefaultIfEmpty(),
                            ("status", _ => cluster.Status),
                            ("node", p => p?.Node),
                            ("reason", p => p?.Reason),
                            ("message", p => p?.Message)
                        ),
                        new Report()
                            .Line(cluster.Status, StatusOf(cluster.Status).Tone)
                            .TableIfAny(ProblemGrid(cluster.Problems))
                    )
                );
                run.ExitCode = cluster.Status == Healthy ? Exits.Ok : Exits.Bad;
            }
        );

    public static Cell StatusOf(string status) =>
        ((Cell)status).In(
            status switch
            {
                Healthy or "up" => Tone.Good,
                "degraded" or "fenced" => Tone.Warning,
                _ => Tone.Bad,
            }
        );

    public static Grid ProblemGrid(IEnumerable<HealthProblem> problems) =>
        Grid.Of(
            problems,
            ("node", p => p.Node),
            ("reason", p => ((Cell)p.Reason).In(p.Severe ? Tone.Bad : Tone.Warning)),
            ("message", p => p.Message)
        );

    private static ApiCommand Describe() => new("describe", "Shows the cluster and its nodes.", [], async run =>
        {
            var cluster = await run.Api.GetAsync<ClusterInfo>("cluster");
            var nodes = NodeGrid(cluster.Nodes);
            run.Show(
                new Answer(
                    Json.Of(cluster),
                    nodes,
                    new Report()
                        .Facts(
                            ("Cluster", cluster.ClusterId),
                            ("Status", StatusOf(cluster.Status)),
                            ("Controller", cluster.Controller),
                            (
                                "Voters",
                                Cell.List(cluster.Nodes.Where(n => n.QuorumRole != "observer").Select(n => n.Id))
                            ),
                            ("metadata.version", VersionOf(cluster)),
                            ("Topics", cluster.Topics),
                            ("Partitions", cluster.Partitions),
                            ("Under-replicated", UnderReplicatedOf(cluster)),
                            ("Offline", OfflineOf(cluster))
                        )
                        .Table(nodes)
                        .TableIfAny(ProblemGrid(cluster.Problems))
                )
            );
        });

    private static Cell UnderReplicatedOf(ClusterInfo cluster) =>
        FaultsOf(
            cluster,
            cluster.UnderReplicatedPartitions,
            cluster.PartitionsWithReplicaDown,
            "replica",
            Tone.Warning
        );

    private static Cell OfflineOf(ClusterInfo cluster) =>
        FaultsOf(cluster, cluster.OfflinePartitions, cluster.PartitionsWithLeaderDown, "leader", Tone.Bad);

    // Only a controller keeps the counts true.
    private static Cell FaultsOf(ClusterInfo cluster, int counted, int? down, string role, Tone tone)
    {
        var more = down > 0 ? $", and {down} more with a {role} that does not answer" : "";
        return cluster.Controller is null ? ((Cell)$"not known without a controller (last {counted}{more})").In(tone)
            : down > 0 ? ((Cell)$"{counted}{more}").In(tone)
            : Cell.Faults(counted, tone);
    }

    private static Cell VersionOf(ClusterInfo cluster) =>
        cluster.MetadataVersion < cluster.LatestMetadataVersion
            ? $"{cluster.MetadataVersion} (\"flymq-cli cluster finalize\" raises it to {cluster.LatestMetadataVersion})"
            : $"{cluster.MetadataVersion}";

    private static ApiCommand Configs()
    {
        var node = Inputs.Number("--node", "The node's id. Else the node that is asked.", 0);
        return new("configs", "Shows a node's configuration, under Kafka's names.", [node, Inputs.Filter], async run =>
        {
            var id = run.Get(node) ?? (await run.Api.GetAsync<Me>("me")).NodeId;
            var configs = await run.Api.ListAsync<ConfigInfo>(
                ApiPath.Of("nodes", $"{id}", "configs").With("q", run.Get(Inputs.Filter))
            );
            run.Show(Answer.Of(configs, TopicCommands.ConfigGrid, "No key was found."));
        });
    }

    private static ApiCommand Clients() =>
        new("clients", "Lists the connections of Kafka clients.", [], async run =>
            run.Show(
                Answer.Of(
                    await run.Api.ListAsync<ClientConnectionInfo>("clients"),
                    ClientGrid,
                    "No client is connected."
                )
            )
        );

    private static ApiCommand SlowRequests() =>
        new("slow-requests", "Lists recent slow requests, the slowest first.", [], async run =>
            run.Show(
                Answer.Of(await run.Api.ListAsync<SlowRequestInfo>("slow-requests"), SlowGrid, "No request was slow.")
            )
        );

    private static Grid NodeGrid(IEnumerable<NodeInfo> nodes) =>
        Grid.Of(
            nodes,
            ("node", n => n.Id),
            ("address", n => n.Address),
            ("state", n => StatusOf(n.State)),
            ("quorum", n => n.QuorumRole),
            ("leaders", n => n.Leaders),
            ("replicas", n => n.Replicas),
            ("connections", n => n.Connections),
            ("memory", n => Cell.Bytes(n.MemoryBytes)),
            ("disk_free", n => Cell.Bytes(n.Disk?.FreeBytes)),
            ("uptime", n => Cell.Seconds(n.UptimeSeconds)),
            ("version", n => n.Version),
            ("cordoned", n => n.Cordoned ? ((Cell)"yes").In(Tone.Warning) : "no")
        );

    private static Grid ClientGrid(IEnumerable<ClientConnectionInfo> clients) =>
        Grid.Of(
            clients,
            ("node", c => c.Node),
            ("listener", c => c.Listener),
            ("address", c => c.Address),
            ("user", c => c.User),
            ("client_id", c => c.ClientId),
            ("software", c => c.Software)
        );

    private static Grid SlowGrid(IEnumerable<SlowRequestInfo> requests) =>
        Grid.Of(
            requests,
            ("time", r => Cell.Time(r.Time.ToUnixTimeMilliseconds())),
            ("node", r => r.Node),
            ("api", r => r.Api),
            ("took", r => Cell.Milliseconds(r.TookMs)),
            ("longest_stage", r => r.Stages.Where(stage => stage.Stage != "purgatory").MaxBy(stage => stage.Ms)?.Stage),
            ("client_id", r => r.ClientId),
            ("topic", r => r.Topic),
            ("error", r => r.Error)
        );
}
