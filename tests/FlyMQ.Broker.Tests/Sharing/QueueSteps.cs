using FlyMQ.Broker.Tests.Running;
using FlyMQ.Partitions;
using FlyMQ.Protocol;
using FlyMQ.Protocol.Messages.ShareGroups;
using FlyMQ.ShareGroups.Leaders;
using FlyMQ.ShareGroups.Letters;
using FlyMQ.ShareGroups.Reports;
using FlyMQ.ShareGroups.Windows;
using FlyMQ.TestKit.Wire;

namespace FlyMQ.Broker.Tests.Sharing;

/// <summary>An operator's and a worker's steps in a scene, and looks into its leader.</summary>
internal static class QueueSteps
{
    public static readonly (string, string)[] Compacted =
    [
        ("cleanup.policy", "compact"),
        ("min.cleanable.dirty.ratio", "0"),
    ];

    public static Task AlterAsync(ShareScene scene, long offset)
    {
        var request = new AlterShareGroupOffsetsRequest
        {
            GroupId = scene.Group,
            Topics = [new() { TopicName = scene.Topic, Partitions = [new() { StartOffset = offset }] }],
        };
        return Until.TrueAsync(
            async () => (await scene.Admin.AskAsync(request)).ErrorCode == ErrorCode.None,
            "the reset"
        );
    }

    public static Partition PartitionOf(TestBroker at, ShareScene scene) => at.Broker.Partitions.Find(scene.Topic, 0)!;

    public static LedShare ShareOf(TestBroker at, ShareScene scene) =>
        at.Sharing.Shares.Find(new(scene.Group, new(scene.TopicId, 0)))!;

    public static List<string> DeadOf(TestBroker at, ShareScene scene)
    {
        DeadContent? dead = null;
        ShareOf(at, scene)
            .Change(window => dead = DeadTally.Of(window.ColdPages, window.Gone, new("", 0, 0, 0), Death.None, 100));
        return [.. dead?.Listed.Select(one => $"{one.First} {one.Reason}") ?? []];
    }

    public static async Task RedriveAsync(TestBroker at, ShareScene scene) =>
        await at.Sharing.Leaders.ChangeDeadAsync(new(ShareOf(at, scene).Key, new(Discards: false)), default);

    public static async Task<string> FetchAsync(Worker worker, int jobs)
    {
        List<string> got = [];
        while (got.Count < jobs)
        {
            var some = await worker.FetchAsync();
            Assert.NotEmpty(some);
            got.AddRange(some.Split(' '));
        }

        return string.Join(' ', got);
    }
}
