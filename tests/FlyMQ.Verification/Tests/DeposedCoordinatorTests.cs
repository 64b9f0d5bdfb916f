using FlyMQ.Protocol;
using FlyMQ.Protocol.Messages.Groups;
using FlyMQ.Protocol.Messages.Transactions;
using FlyMQ.Verification.Clusters;

namespace FlyMQ.Verification.Tests;

[Trait("needs", "processes")]
[Trait("long", "faults")]
[Collection(FaultScene.Collection)]
public sealed class DeposedCoordinatorTests
{
    private const string Id = "payments";

    [Fact]
    public Task A_coordinator_that_has_not_heard_of_its_successor_fences_no_producer() =>
        FaultScene.RunAsync(
            async scene =>
            {
                var former = await FindAsync(scene, at: 1, besides: -1);
                await InitAsync(scene, former);
                await scene.HealAsync();
                await using var fault = await scene.BeginAsync(Fault.CutOff, former);
                var successor = await FindAsync(scene, at: scene.Cluster.OthersThan(former).First(), besides: former);
                var producer = await InitAsync(scene, successor);

                using var connection = await scene.Cluster.TryConnectAsync(former, Id);
                EndTxnRequest commit = new()
                {
                    TransactionalId = Id,
                    ProducerId = producer.ProducerId,
                    ProducerEpoch = producer.ProducerEpoch,
                    Committed = true,
                };

                Assert.Equal(ErrorCode.NotCoordinator, (await connection!.AskAsync(commit, 5)).ErrorCode);
            },
            // The followers move the leadership after two thirds of a session. The rest of it is left to the test.
            cluster => cluster.Settings["replication.session_timeout_ms"] = "12000"
        );

    private static async Task<int> FindAsync(FaultScene scene, int at, int besides)
    {
        var node = -1;
        using var connection = await scene.Cluster.TryConnectAsync(at, Id);
        await FaultScene.UntilAsync("a coordinator", async () =>
        {
            var found = await connection!.AskAsync(new FindCoordinatorRequest { KeyType = 1, Key = Id }, 3);
            node = found.NodeId;
            return found.ErrorCode == ErrorCode.None && node != besides ? null : $"node {node} ({found.ErrorCode})";
        });
        return node;
    }

    private static async Task<InitProducerIdResponse> InitAsync(FaultScene scene, int node)
    {
        InitProducerIdResponse answer = null!;
        using var connection = await scene.Cluster.TryConnectAsync(node, Id);
        await FaultScene.UntilAsync("a producer id", async () =>
        {
            answer = await connection!.AskAsync(
                new InitProducerIdRequest { TransactionalId = Id, TransactionTimeoutMs = 60_000 },
                4
            );
            return answer.ErrorCode == ErrorCode.None ? null : $"{answer.ErrorCode}";
        });
        return answer;
    }
}
