using System.Net;
using System.Security.Cryptography;
using FlyMQ.Broker.Apis;
using FlyMQ.Broker.Apis.Cluster;
using FlyMQ.Broker.Apis.Configs;
using FlyMQ.Broker.Apis.Data;
using FlyMQ.Broker.Apis.Groups;
using FlyMQ.Broker.Apis.Security;
using FlyMQ.Broker.Apis.Telemetry;
using FlyMQ.Broker.Apis.Topics;
using FlyMQ.Broker.Apis.Transactions;
using FlyMQ.Broker.Consumption;
using FlyMQ.Broker.Positions;
using FlyMQ.Broker.Requests;
using FlyMQ.Broker.Tracing;
using FlyMQ.Metadata;
using FlyMQ.Partitions;
using FlyMQ.Protocol;
using FlyMQ.Protocol.Messages;
using FlyMQ.Security.Audit;
using Microsoft.AspNetCore.Server.Kestrel.Core;

namespace FlyMQ.Broker;

/// <summary>The handlers of the Kafka APIs that belong to no feature. An API without a handler is not advertised.</summary>
internal sealed class BrokerApis(BrokerCore core)
{
    public ApiRegistry Build()
    {
        var (node, settings, metadata) = (core.Node, core.Settings, core.Node.Metadata);
        var (partitions, local, groups, transactions) = (core.Partitions, core.Local, core.Groups, core.Transactions);
        var (changes, proposals, creation) = (core.Changes, core.Proposals, core.Creation);
        var (apis, hasBucket) = (
            new ApiRegistry(node.Time, settings.Measuring.Buckets),
            core.Backups?.HasBucket == true
        );
        var logLevels = new LoggerConfigs(settings.LogLevels);
        var alteration = new ConfigAlteration(
            metadata,
            changes,
            local,
            node.Configs,
            logLevels,
            node.Loggers,
            Guid.NewGuid
        )
        {
            HasBucket = hasBucket,
            Backups = core.Backups,
        };
        var aclChanges = new AclChanges(changes);
        var produce = new ProduceHandler(core.Producing);
        return apis.Add(settings.AroundProduce?.Invoke(produce, core.Producing.Lookup) ?? produce)
            .Add(new FetchHandler(core.Fetching, core.Sessions, settings.Tracing))
            .Add(new ListOffsetsHandler(partitions, core.Heavy, metadata))
            .Add(new DeleteRecordsHandler(partitions, metadata, node.Audit) { Backups = core.Backups })
            .Add(new InitProducerIdHandler(transactions.Ids, transactions.Coordinator))
            .Add(new AddPartitionsToTxnHandler(transactions.Coordinator, metadata))
            .Add(new AddOffsetsToTxnHandler(transactions.Coordinator, groups, creation))
            .Add(new TxnOffsetCommitHandler(groups, transactions.Verifier, partitions, metadata))
            .Add(new EndTxnHandler(transactions.Coordinator))
            .Add(new WriteTxnMarkersHandler(transactions.Markers, transactions.Events))
            .Add(new DescribeTransactionsHandler(transactions.Coordinator))
            .Add(new ListTransactionsHandler(transactions.Coordinator, node.Time))
            .Add(new ApiVersionsHandler(apis, metadata, node.NodeId))
            .Add(
                NamingLeaders(new MetadataHandler(metadata, local.Leaders, creation, () => settings.Topics.AutoCreate))
            )
            .Add(
                NamingLeaders(
                    new FindCoordinatorHandler(metadata, groups, transactions.Coordinator, creation, node.NodeId)
                )
            )
            .Add(new JoinGroupHandler(groups))
            .Add(Assigning(new SyncGroupHandler(groups), static answer => answer.ErrorCode == ErrorCode.None))
            .Add(new HeartbeatHandler(groups))
            .Add(
                Assigning(new ConsumerGroupHeartbeatHandler(groups, metadata), static answer =>
                    answer.Assignment is { TopicPartitions.Count: > 0 }
                )
            )
            .Add(new ConsumerGroupDescribeHandler(groups))
            .Add(new LeaveGroupHandler(groups))
            .Add(new OffsetCommitHandler(groups, metadata, settings.Tracing))
            .Add(new OffsetFetchHandler(groups, metadata, node.NodeId))
            .Add(new OffsetDeleteHandler(groups, metadata))
            .Add(new DescribeGroupsHandler(groups))
            .Add(new ListGroupsHandler(groups))
            .Add(new DeleteGroupsHandler(groups, metadata))
            .Add(
                Changing(
                    new CreateTopicsHandler(metadata, proposals, node.Configs, settings.Topics, node.Work, Guid.NewGuid)
                    {
                        HasBucket = hasBucket,
                    }
                )
            )
            .Add(
                Changing(
                    new DeleteTopicsHandler(metadata, changes, local, settings.Topics, Guid.NewGuid)
                    {
                        Backups = core.Backups,
                        TrashClock = core.Backups?.TrashClock,
                    }
                )
            )
            .Add(Changing(new CreatePartitionsHandler(metadata, changes, local, Guid.NewGuid)))
            .Add(new DescribeConfigsHandler(metadata, node.Configs, logLevels, node.Work))
            .Add(Changing(new AlterConfigsHandler(alteration)))
            .Add(Changing(new IncrementalAlterConfigsHandler(alteration)))
            .Add(new ListConfigResourcesHandler(metadata))
            .Add(new DescribeClusterHandler(metadata))
            .Add(new DescribeTopicPartitionsHandler(metadata, local.Leaders))
            .Add(Changing(new ElectLeadersHandler(metadata, local, Guid.NewGuid)))
            .Add(Changing(new UnregisterBrokerHandler(metadata, changes, node.NodeId, Guid.NewGuid)))
            .Add(Changing(new AlterPartitionReassignmentsHandler(metadata, changes, Guid.NewGuid)))
            .Add(Current(new ListPartitionReassignmentsHandler(metadata)))
            .Add(new DescribeQuorumHandler(metadata, node.Time))
            .Add(Changing(new UpdateFeaturesHandler(metadata, node.Nodes, changes, Guid.NewGuid)))
            .Add(new AddRaftVoterHandler())
            .Add(new RemoveRaftVoterHandler())
            .Add(
                new DescribeLogDirsHandler(partitions, new DataFolderSpace(node.DataDir), () =>
                    Cordons.Has(metadata.Image, node.NodeId)
                )
            )
            .Add(new OffsetForLeaderEpochHandler(partitions, metadata))
            .Add(new DescribeProducersHandler(partitions, metadata))
            .Add(
                new DescribeAclsHandler(metadata, node.Authorizer is not null, (asker, aborted) =>
                    core.FurtherAcls(asker, aborted)
                )
            )
            .Add(
                Changing(
                    new CreateAclsHandler(metadata, aclChanges, node.Authorizer, Guid.NewGuid)
                    {
                        MaxBytes = node.Work.AclBytes,
                    }
                )
            )
            .Add(Changing(new DeleteAclsHandler(metadata, aclChanges, node.Authorizer, node.Work, Guid.NewGuid)))
            .Add(new SaslHandshakeHandler())
            .Add(new SaslAuthenticateHandler(core.Memory.Requests.Leftovers))
            .Add(new CreateDelegationTokenHandler())
            .Add(new RenewDelegationTokenHandler())
            .Add(new ExpireDelegationTokenHandler())
            .Add(new DescribeDelegationTokenHandler())
            .Add(new DescribeUserScramCredentialsHandler(metadata))
            .Add(Changing(new AlterUserScramCredentialsHandler(metadata, changes, Guid.NewGuid)))
            .Add(new DescribeClientQuotasHandler(metadata))
            .Add(Changing(new AlterClientQuotasHandler(metadata, changes, Guid.NewGuid)))
            .Add(new GetTelemetrySubscriptionsHandler(core.Telemetry))
            .Add(new PushTelemetryHandler(core.Telemetry));
    }

    // For handlers that change metadata. Produce, fetch and commit have traces of their own.
    private IApiHandler<TRequest, TResponse> Changing<TRequest, TResponse>(IApiHandler<TRequest, TResponse> handler)
        where TRequest : class, IRequestMessage<TRequest, TResponse>
        where TResponse : class, IResponseMessage<TResponse>
    {
        handler = Current(handler);
        return core.Settings.Tracing is { } tracing
            ? new TracedHandler<TRequest, TResponse>(handler, tracing)
            : handler;
    }

    private IApiHandler<TRequest, TResponse> Current<TRequest, TResponse>(IApiHandler<TRequest, TResponse> handler)
        where TRequest : class, IRequestMessage<TRequest, TResponse>
        where TResponse : class, IResponseMessage<TResponse> =>
        core.Cluster is null ? handler : new CurrentImageHandler<TRequest, TResponse>(handler, core.Node.Metadata);

    private IApiHandler<TRequest, TResponse> Assigning<TRequest, TResponse>(
        IApiHandler<TRequest, TResponse> handler,
        Func<TResponse, bool> assigns
    )
        where TRequest : class, IRequestMessage<TRequest, TResponse>
        where TResponse : class, IResponseMessage<TResponse> =>
        core.Cluster is null
            ? handler
            : new AssignmentTellingHandler<TRequest, TResponse>(handler, core.Cluster.Positions, assigns);

    private IApiHandler<TRequest, TResponse> NamingLeaders<TRequest, TResponse>(
        IApiHandler<TRequest, TResponse> handler
    )
        where TRequest : class, IRequestMessage<TRequest, TResponse>
        where TResponse : class, IResponseMessage<TResponse> =>
        core.Cluster is { } cluster
            ? new OutdatedImageHandler<TRequest, TResponse>(handler, () => cluster.HasLostContact)
            : handler;
}
