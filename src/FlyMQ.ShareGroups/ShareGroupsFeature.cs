using FlyMQ.Broker;
using FlyMQ.Broker.Metrics;
using FlyMQ.Broker.Requests;
using FlyMQ.Coordination.Groups;
using FlyMQ.ShareGroups.Handlers;
using FlyMQ.ShareGroups.Leaders;
using FlyMQ.ShareGroups.Reports;

namespace FlyMQ.ShareGroups;

/// <summary>Plugs share groups (KIP-932) into a broker.</summary>
public sealed class ShareGroupsFeature : IFeature
{
    private readonly BrokerCore _core;
    private readonly QueueRisks _risks;

    public ShareGroupsFeature(BrokerCore core)
    {
        (_core, var node) = (core, core.Node);
        var parts = new ShareParts
        {
            NodeId = node.NodeId,
            Nodes = node.Nodes,
            Metadata = node.Metadata,
            Configs = node.Configs,
            Options = core.Settings.Groups.Groups.Share,
            Partitions = core.Partitions,
            Memory = new GroupMemory(core.Settings.Groups.ShareWindowBytes),
            Work = node.Work,
            Heavy = core.Heavy,
            FileReaders = core.Memory.Threads.FileReaders,
            Time = node.Time,
            Events = new ShareEvents(node.Loggers.CreateLogger("FlyMQ.Groups")),
            Access = core.Access,
        };
        Services = new ShareServices(parts, core.Groups, core.Fetching, node.Logs, core.Readers.Measured.LabelOf);
        _risks = new QueueRisks(core.Partitions, core.NewLags(node.Work.LagPositions / 4), core.Readers.Measured.Other);
        Metrics = new ShareGroupsSection(Services, _risks);
        core.Lost.Looked += RemindOfDeleted;
    }

    public ShareServices Services { get; }

    public IMetricsSection Metrics { get; }

    public IEnumerable<FeatureProblem> Problems =>
        Services.Shares.All.Count(static share => share.IsStuck) is > 0 and var stuck
            ?
            [
                new(
                    "queue_full",
                    $"Share groups read no new jobs in {stuck} partition(s), because too many are delayed, blocked or dying. flymq-cli groups why has the cause."
                )
                {
                    IsOfGroups = true,
                },
            ]
            : [];

    public void AddApis(ApiRegistry apis) =>
        apis.Add(new ShareGroupHeartbeatHandler(_core.Groups, _core.Node.Metadata))
            .Add(new ShareGroupDescribeHandler(_core.Groups))
            .Add(new ShareFetchHandler(Services))
            .Add(new ShareAcknowledgeHandler(Services))
            .Add(new DescribeShareGroupOffsetsHandler(_core.Groups, Services.Leaders))
            .Add(new AlterShareGroupOffsetsHandler(_core.Groups, Services))
            .Add(new DeleteShareGroupOffsetsHandler(_core.Groups, _core.Node.Metadata));

    public ValueTask StopAsync()
    {
        Services.Dispose();
        return ValueTask.CompletedTask;
    }

    public async ValueTask DisposeAsync()
    {
        await StopAsync().ConfigureAwait(false);
        await _risks.DisposeAsync().ConfigureAwait(false);
    }

    /// <summary>A leader has to store deleted jobs as dead, also while no worker fetches.</summary>
    private void RemindOfDeleted(GroupFigures group)
    {
        foreach (var partition in _risks.Overtaken(group))
        {
            Services.Leaders.Remind(new ShareKey(group.GroupId, partition));
        }
    }
}
