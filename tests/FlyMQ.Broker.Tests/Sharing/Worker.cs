using FlyMQ.Protocol;
using FlyMQ.Protocol.Messages.ShareGroups;
using FlyMQ.ShareGroups.Windows;
using FlyMQ.TestKit.Wire;

namespace FlyMQ.Broker.Tests.Sharing;

/// <summary>A member of a share group with its session, in one partition.</summary>
internal sealed class Worker(Client client, ShareScene scene, string id)
{
    public Client Connection => client;

    public int Partition { get; set; }

    public int SessionEpoch { get; set; }

    public Task<ShareGroupHeartbeatResponse> BeatAsync(int epoch, List<string>? topics = null) =>
        client.AskAsync(
            new ShareGroupHeartbeatRequest
            {
                GroupId = scene.Group,
                MemberId = id,
                MemberEpoch = epoch,
                SubscribedTopicNames = topics,
            }
        );

    /// <summary>The session's next request. It waits until there are records.</summary>
    public ShareFetchRequest NextFetch(int maxRecords = 500, bool isExact = true, int waitMs = 15_000) =>
        new()
        {
            GroupId = scene.Group,
            MemberId = id,
            ShareSessionEpoch = SessionEpoch++,
            MaxWaitMs = waitMs,
            MaxRecords = maxRecords,
            ShareAcquireMode = (sbyte)(isExact ? 1 : 0),
            Topics = [new() { TopicId = scene.TopicId, Partitions = [new() { PartitionIndex = Partition }] }],
        };

    /// <returns>The acquired records without their headers, as <c>key=value</c>, with <c>#2</c> for a second delivery.</returns>
    public async Task<string> FetchAsync(int maxRecords = 500, bool isExact = true, int waitMs = 15_000)
    {
        var response = await client.AskAsync(NextFetch(maxRecords, isExact, waitMs));
        var partition = response.Responses.SingleOrDefault()?.Partitions.Single() ?? new();
        Assert.Equal((ErrorCode.None, ErrorCode.None), (response.ErrorCode, partition.ErrorCode));
        var records = ShareScene.RecordsOf(partition.Records).ToDictionary();
        return string.Join(
            ' ',
            from run in partition.AcquiredRecords
            from i in Enumerable.Range(0, (int)(run.LastOffset - run.FirstOffset + 1))
            select records[run.FirstOffset + i].Split('|')[0] + (run.DeliveryCount > 1 ? $"#{run.DeliveryCount}" : "")
        );
    }

    /// <summary>Looks briefly for records that should not come.</summary>
    public async Task GetsNothingAsync() => Assert.Equal("", await FetchAsync(waitMs: 30));

    public ShareAcknowledgeRequest NextAcknowledge(params (long First, long Last, List<sbyte> Types)[] batches) =>
        new()
        {
            GroupId = scene.Group,
            MemberId = id,
            ShareSessionEpoch = SessionEpoch++,
            IsRenewAck = batches.Any(batch => batch.Types.Contains((sbyte)AcknowledgeType.Renew)),
            Topics =
            [
                new()
                {
                    TopicId = scene.TopicId,
                    Partitions =
                    [
                        new()
                        {
                            PartitionIndex = Partition,
                            AcknowledgementBatches =
                            [
                                .. batches.Select(b => new ShareAcknowledgeRequest.AcknowledgementBatch
                                {
                                    FirstOffset = b.First,
                                    LastOffset = b.Last,
                                    AcknowledgeTypes = b.Types,
                                }),
                            ],
                        },
                    ],
                },
            ],
        };

    public async Task<ErrorCode> TryAcknowledgeAsync(params (long First, long Last, List<sbyte> Types)[] batches)
    {
        var response = await client.AskAsync(NextAcknowledge(batches));
        return response.Responses.SingleOrDefault()?.Partitions.Single().ErrorCode ?? response.ErrorCode;
    }

    public async Task AcknowledgeAsync(AcknowledgeType type, long first, long? last = null) =>
        Assert.Equal(ErrorCode.None, await TryAcknowledgeAsync((first, last ?? first, [(sbyte)type])));

    /// <summary>Ends its session, and leaves its group.</summary>
    public async Task CloseAsync()
    {
        SessionEpoch = -1;
        Assert.Equal(
            (ErrorCode.None, ErrorCode.None),
            (await TryAcknowledgeAsync(), (await BeatAsync(epoch: -1)).ErrorCode)
        );
    }
}
