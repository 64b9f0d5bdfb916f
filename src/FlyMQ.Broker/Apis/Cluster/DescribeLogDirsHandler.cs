using FlyMQ.Base.Files;
using FlyMQ.Broker.Requests;
using FlyMQ.Broker.Requests.Authorization;
using FlyMQ.Metadata.Acls;
using FlyMQ.Partitions;
using FlyMQ.Protocol;
using FlyMQ.Protocol.Messages.Cluster;

namespace FlyMQ.Broker.Apis.Cluster;

/// <summary>Handles DescribeLogDirs (KIP-113): returns the size of each partition on this node. FlyMQ has one log directory.</summary>
internal sealed class DescribeLogDirsHandler(PartitionSet partitions, DataFolderSpace space, Func<bool> isCordoned) : IApiHandler<DescribeLogDirsRequest, DescribeLogDirsResponse>
{
    public RequiredAccess RequiredAccess { get; } = RequiredAccess.Of((AclOperation.Describe, AclResourceType.Cluster));

    public ValueTask<DescribeLogDirsResponse> HandleAsync(DescribeLogDirsRequest request, RequestContext context)
    {
        if (!context.IsAllowed(AclOperation.Describe, Resource.Cluster))
        {
            return ValueTask.FromResult(new DescribeLogDirsResponse { ErrorCode = ErrorCode.ClusterAuthorizationFailed });
        }

        var asked = request.Topics?.SelectMany(t => t.Partitions.Select(p => (t.Topic, p))).ToHashSet();
        var (totalBytes, usableBytes) = space.Measure();
        return ValueTask.FromResult(new DescribeLogDirsResponse
        {
            Results =
            [
                new DescribeLogDirsResponse.DescribeLogDirsResult
                {
                    ErrorCode = ErrorCode.None,
                    LogDir = space.Folder,
                    TotalBytes = totalBytes,
                    UsableBytes = usableBytes,
                    IsCordoned = isCordoned(),
                    Topics =
                    [
                        .. from partition in partitions.All
                           where asked is null || asked.Contains((partition.Topic, partition.Id.Partition))
                           group partition by partition.Topic into topic
                           orderby topic.Key
                           select new DescribeLogDirsResponse.DescribeLogDirsTopic
                           {
                               Name = topic.Key,
                               Partitions =
                               [
                                   .. topic.OrderBy(p => p.Id.Partition).Select(p => new DescribeLogDirsResponse.DescribeLogDirsPartition
                                   {
                                       PartitionIndex = p.Id.Partition, PartitionSize = p.Log.SizeInBytes,
                                   }),
                               ],
                           },
                    ],
                },
            ],
        });
    }
}

/// <summary>The data folder, with the total and free space of its file system.</summary>
public sealed record DataFolderSpace(string Folder)
{
    public (long TotalBytes, long UsableBytes) Measure()
    {
        var drive = DiskSpace.Of(Folder);
        return (drive.TotalBytes, drive.FreeBytes);
    }
}
