using FlyMQ.Admin.Routing;
using FlyMQ.Http;
using Microsoft.AspNetCore.Http;

namespace FlyMQ.Admin.Balancing;

/// <summary>Refusals that follow from the state of the cluster, and not from the form of a request.</summary>
internal static class MoveRefusals
{
    public static ApiException Because(string reason) => new(new HttpProblem(StatusCodes.Status409Conflict, reason));

    public static ApiException Offline(LayoutPartition partition) =>
        Because(
            $"{partition.Name} has no leader to copy from. Start node {string.Join(" or ", partition.Replicas)}, or delete the topic."
        );

    public static ApiException NoRoom(LayoutNode node, long bytes) =>
        Because(
            $"The disk of node {node.Id} would have to take {(bytes + (1 << 20) - 1) >> 20} MiB or more, and has room for "
                + $"{Math.Max(0, node.RoomBytes) >> 20} MiB. Make room, or add a node."
        );
}
