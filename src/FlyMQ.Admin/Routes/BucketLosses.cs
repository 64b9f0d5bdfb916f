using FlyMQ.Admin.Contracts;
using FlyMQ.Admin.Routing;
using FlyMQ.Broker.Requests.Authorization;
using FlyMQ.Http;
using FlyMQ.Metadata;
using FlyMQ.Metadata.Acls;
using FlyMQ.Metadata.Tiers;
using FlyMQ.Protocol;
using FlyMQ.Records;
using FlyMQ.Security.Audit;
using static Microsoft.AspNetCore.Http.StatusCodes;

namespace FlyMQ.Admin.Routes;

/// <summary>Shows the records that the bucket has lost, and takes an operator's word that they are gone for good.</summary>
internal static class BucketLosses
{
    private const int MaxListed = 1000,
        MaxNamed = 5;

    public static List<BucketLoss> VisibleTo(AdminCall call) =>
        [
            .. TierLoss
                .In(call.Image)
                .Select(loss => InfoOf(call.Image, loss))
                .Where(loss => call.May(AclOperation.Describe, Resource.Topic(loss.Topic)))
                .OrderBy(loss => loss.Topic, StringComparer.Ordinal)
                .Take(MaxListed),
        ];

    internal static async Task<ChangeResult> GiveUpAsync(AdminCall call)
    {
        var name = call.Name("topic");
        var losses = LossesOf(await call.CurrentImageAsync(), name);
        var agreed = losses.ConvertAll(loss => loss with { Stage = LossStage.GivenUp });
        await TieringRoutes.CommitAsync(
            call,
            new ReportLosses(Guid.NewGuid(), [.. agreed]),
            new AuditEvent(
                AuditType.TopicModify,
                TieringRoutes.OriginOf(call),
                Resource.Topic(name).ToString(),
                "GiveUpLost"
            )
            {
                Changes =
                [
                    .. losses
                        .Take(MaxListed)
                        .Select(loss => new AuditChange($"{name}-{loss.Id.Partition}", TextOf(loss), null)),
                ],
            }
        );
        var named = losses.Take(MaxNamed).Select(loss => $"{TextOf(loss)} of partition {loss.Id.Partition}");
        var more = losses.Count > MaxNamed ? $", and more in {losses.Count - MaxNamed} other partitions" : "";
        return call.Changed(
            $"What the bucket has lost of {name} ({string.Join(", ", named)}{more})",
            "given up, so that readers skip it"
        );
    }

    private static List<TierLoss> LossesOf(ClusterImage image, string name)
    {
        var topic = image.TopicOrNull(name)
            ?? throw ApiException.Of(ErrorCode.UnknownTopicOrPartition, "", $"There is no topic {name}.");
        List<TierLoss> losses = [.. TierLoss.In(image).Where(loss => loss.Id.TopicId == topic.Id)];
        var refusal =
            losses is [] ? $"No record of {name} is known to be lost."
            : losses.Find(loss => loss.Stage == LossStage.Found) is { } early
                ? $"The leader of {name}-{early.Id.Partition} has yet to save what it can. Try again later."
            : null;
        return refusal is null ? losses : throw new ApiException(new HttpProblem(Status409Conflict, refusal));
    }

    private static string TextOf(TierLoss loss) => $"{loss.Offsets} offsets from {loss.Start} to {loss.End - 1}";

    private static BucketLoss InfoOf(ClusterImage image, TierLoss loss)
    {
        var topic = image.TopicOrNull(loss.Id.TopicId);
        var state = loss.Stage switch
        {
            LossStage.Found when topic is not null => "mending",
            LossStage.GivenUp when topic is not null => "giving_up",
            _ => "lost",
        };
        var name = (topic ?? image.Tiers!.Trash.Find(loss.Id.TopicId)!.Topic).Name;
        var start = Offset.Max(loss.Start, image.PointerOrNull(loss.Id)!.Start);
        return new(
            name,
            loss.Id.Partition,
            start.Value,
            loss.End.Value - 1,
            Math.Min(loss.Offsets, loss.End - start),
            state
        );
    }
}
