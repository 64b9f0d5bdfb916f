using FlyMQ.Broker.Tiering;
using FlyMQ.Quorum.Nodes;
using FlyMQ.Tiering.Formats;
using static FlyMQ.Server.Tests.Releases.Nodes.MessageSample;

namespace FlyMQ.Server.Tests.Releases.Nodes;

/// <summary>The messages of a savepoint.</summary>
internal static class SavepointSamples
{
    private static readonly Savepoint Part = new(
        [new(new(A, 3), new(4), new(500)) { UploadsLate = true, Undecided = [new(6, new(490))] }],
        [new(7, new(8, B), new(9))],
        IsBetweenCommits: true
    );

    public static IEnumerable<MessageSample> All =>
        [
            Of(NodeApi.Savepoint, Request, new(A, SavepointStep.Release), SavepointRequest.Call.Request) with
            {
                MayGrow = true,
            },
            Of(NodeApi.Savepoint, Answer, Part, SavepointRequest.Call.Answer) with
            {
                MayGrow = true,
            },
        ];
}
