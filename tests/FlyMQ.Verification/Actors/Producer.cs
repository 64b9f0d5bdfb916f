using System.Buffers;
using System.Net.Sockets;
using FlyMQ.Protocol;
using FlyMQ.Protocol.Messages.Data;
using FlyMQ.Protocol.Messages.Transactions;
using FlyMQ.Verification.Model;
using FlyMQ.Verification.Running;
using FlyMQ.Verification.Wire;

namespace FlyMQ.Verification.Actors;

/// <summary>
/// One producer: writes to some partitions over one connection at a time, until its plan is done. An idempotent one sends again what has no answer; another one
/// leaves it in doubt. In a cluster it goes from leader to leader, and has each one's answers before it goes on.
/// </summary>
internal sealed class Producer(Load load, ProducerPlan plan, int number, Random random)
{
    private const short ByNameVersion = 9, ByIdVersion = 13, InitVersion = 4;
    // An error that stays for so long while the broker runs is not a passing one.
    private static readonly TimeSpan Patience = TimeSpan.FromSeconds(90);

    private readonly List<Lane> _lanes = [];
    private readonly HashSet<Lane> _broken = [];
    // Requests without an answer, in the order in which they were sent.
    private readonly Queue<List<SentBatch>> _inFlight = new();
    // Batches that have to be sent again before anything new.
    private List<SentBatch> _again = [];
    private BatchBytes _bytes = new(plan, -1, -1);
    private bool _hasId;
    private int _requests;
    private int _visits;
    private long _lastProgress = Environment.TickCount64;

    private short Version => plan.ByName ? ByNameVersion : ByIdVersion;

    // In a cluster it rests after each visit, and its lanes may be full of batches in doubt. Visits count more, so that other producers get their turn.
    private bool HasSentAll => Math.Max(_requests, 10 * _visits) >= plan.Requests;

    public async Task RunAsync(CancellationToken stop)
    {
        // A request by name that was given up could reach the next incarnation of its topic.
        // One with acks=0 could be overtaken by the next connection's, for a node that is starting holds both.
        var mayGiveUp = !plan.ByName && plan.Promise != Promise.Nothing;
        using var connections = new Connections(load, $"producer-{number}") { IsImpatient = load.Context.IsCluster && mayGiveUp };
        foreach (var partition in load.Topics.Choose(random, plan.Partitions))
        {
            _lanes.Add(partition.OpenLane(number, plan.Promise));
        }

        try
        {
            while (!IsDone(stop))
            {
                if (await connections.ToAsync(ChooseLeader()) is { } connection && !await ConnectedAsync(connection, stop))
                {
                    connections.Drop(connection);
                }

                await load.RestAsync(random);
            }
        }
        finally
        {
            _lanes.ForEach(l => l.Ledger.CloseLane(l));
        }
    }

    private bool IsDone(CancellationToken stop)
        => _again.Count == 0 && _inFlight.Count == 0 && (HasSentAll || stop.IsCancellationRequested || _lanes.All(l => l.Ledger.IsOver));

    private int ChooseLeader()
    {
        if (!load.Context.IsCluster)
        {
            return Route.NoNode;
        }

        // No node leads the partitions of a deleted topic.
        _again.RemoveAll(b => b.Lane.Ledger.IsOver);
        List<Lane> lanes = _again.Count > 0 ? [.. _again.Select(b => b.Lane)] : _lanes.FindAll(l => !l.Ledger.IsOver);
        return lanes.Count == 0 ? Route.NoNode : lanes[random.Next(lanes.Count)].Ledger.Leader(plan.ByName);
    }

    /// <returns>False when the connection is lost.</returns>
    private async Task<bool> ConnectedAsync(BrokerConnection connection, CancellationToken stop)
    {
        _lastProgress = Environment.TickCount64;
        try
        {
            if (plan.Promise == Promise.Once && !_hasId)
            {
                var id = await connection.AskAsync(new InitProducerIdRequest { TransactionTimeoutMs = 60_000 }, InitVersion);
                if (id.ErrorCode != ErrorCode.None)
                {
                    load.RequireRetriable(id.ErrorCode, "a producer id");
                    await Task.Delay(100, CancellationToken.None);
                    return true;
                }

                (_bytes, _hasId) = (new BatchBytes(plan, id.ProducerId, id.ProducerEpoch), true);
            }

            var steps = load.Context.IsCluster ? random.Next(1, plan.InFlight + 2) : long.MaxValue;
            for (; !IsDone(stop) && (steps > 0 || _inFlight.Count > 0); steps--)
            {
                await StepAsync(connection, maySend: steps > 0, stop);
            }

            _visits++;
            return true;
        }
        catch (Exception gone) when (gone is IOException or SocketException)
        {
            // The broker ended, or closed the connection after an error of acks=0.
        }
        catch (UnansweredException unanswered)
        {
            load.Report(Wrong.Unanswered, "an answer", unanswered.Message);
        }

        LoseConnection();
        return false;
    }

    private async Task StepAsync(BrokerConnection connection, bool maySend, CancellationToken stop)
    {
        if (maySend && _inFlight.Count < plan.InFlight && !(_inFlight.Count > 0 && _again.Count > 0) && NextBatches(connection.Life, connection.Node, stop) is { Count: > 0 } batches)
        {
            await SendAsync(connection, batches);
            return;
        }

        if (_inFlight.Count == 0)
        {
            // No reader has made room yet.
            await Task.Delay(5, CancellationToken.None);
            return;
        }

        var response = await connection.ReceiveAsync<ProduceResponse>(Version);
        await SettleAsync(_inFlight.Dequeue(), response);
    }

    private List<SentBatch> NextBatches(int life, int node, CancellationToken stop)
    {
        if (_again.Count > 0)
        {
            // One batch of each partition, in order: the rest follows.
            var again = _again.DistinctBy(b => b.Lane).Where(b => Leads(node, b.Lane) && b.Lane.Ledger.TrySendAgain(b, life, node)).ToList();
            _again = [.. _again.Except(again)];
            return again;
        }

        var batches = new List<SentBatch>();
        if (HasSentAll || stop.IsCancellationRequested)
        {
            return batches;
        }

        var sentMs = DateTimeOffset.UtcNow.ToUnixTimeMilliseconds();
        foreach (var lane in _lanes.Where(l => Leads(node, l)))
        {
            if ((_lanes.Count == 1 || random.Next(2) == 0) && lane.Ledger.Send(lane, random.Next(1, plan.BatchRecords + 1), sentMs, life, node) is { } batch)
            {
                batches.Add(batch);
            }
        }

        return batches;
    }

    private bool Leads(int node, Lane lane) => lane.Ledger.Leader(plan.ByName) == node;

    private async Task SendAsync(BrokerConnection connection, List<SentBatch> batches)
    {
        var request = new ProduceRequest { Acks = (short)(plan.Promise switch { Promise.Nothing => 0, Promise.KeptByLeader => 1, _ => -1 }), TimeoutMs = load.Context.IsCluster ? 5000 : 60_000 };
        var sent = new List<SentBatch>();
        foreach (var topic in batches.GroupBy(b => b.Lane.Ledger.Topic))
        {
            if (plan.ByName && !topic.Key.TryEnterByName())
            {
                topic.ToList().ForEach(b => b.Lane.Ledger.Doubt(b));
                continue;
            }

            var data = plan.ByName ? new ProduceRequest.TopicProduceData { Name = topic.Key.Name } : new ProduceRequest.TopicProduceData { TopicId = topic.Key.Id };
            foreach (var batch in topic)
            {
                var bytes = _bytes.Of(batch);
                batch.Bytes = bytes.Length;
                data.PartitionData.Add(new ProduceRequest.PartitionProduceData { Index = batch.Lane.Ledger.Index, Records = new ReadOnlySequence<byte>(bytes) });
                sent.Add(batch);
            }

            request.TopicData.Add(data);
        }

        if (sent.Count == 0)
        {
            await Task.Delay(5, CancellationToken.None);
            return;
        }

        _requests++;
        if (plan.Promise != Promise.Nothing)
        {
            _inFlight.Enqueue(sent);
        }

        await connection.SendAsync(request, Version, isAnswered: plan.Promise != Promise.Nothing);
    }

    private async Task SettleAsync(List<SentBatch> batches, ProduceResponse response)
    {
        LeaveTopics(batches);
        var refused = ErrorCode.None;
        foreach (var batch in batches)
        {
            var partition = batch.Lane.Ledger;
            var answer = response.Responses.Single(t => plan.ByName ? t.Name == partition.Topic.Name : t.TopicId == partition.Topic.Id)
                .PartitionResponses.Single(p => p.Index == partition.Index);
            if (answer.ErrorCode is ErrorCode.None or ErrorCode.DuplicateSequenceNumber)
            {
                _lastProgress = Environment.TickCount64;
                partition.Acknowledge(batch, answer.ErrorCode == ErrorCode.None ? answer.BaseOffset : -1);
                continue;
            }

            refused = answer.ErrorCode;
            Refuse(batch, answer.ErrorCode, answer.ErrorMessage);
        }

        if (refused != ErrorCode.None)
        {
            await Task.Delay(50, CancellationToken.None);
        }
    }

    private void Refuse(SentBatch batch, ErrorCode error, string? message)
    {
        var partition = batch.Lane.Ledger;
        var wait = Environment.TickCount64 - _lastProgress;
        // Batches after a refused one are out of order until that one has been sent again.
        var isInSequence = !_again.Exists(b => b.Lane == batch.Lane && b.First < batch.First) && !_broken.Contains(batch.Lane);
        if (error is ErrorCode.OutOfOrderSequenceNumber or ErrorCode.UnknownProducerId or ErrorCode.InvalidProducerEpoch && isInSequence)
        {
            partition.Report(Wrong.Sequence, -1, $"number {batch.First} of producer {number} to be accepted", $"{error}: {message}");
        }
        else if (isInSequence && (!load.IsPassing(error) || wait > Patience.TotalMilliseconds))
        {
            partition.Report(Wrong.Refused, -1, "a batch to be accepted", $"{error}: {message} (nothing was accepted for {wait} ms)");
        }

        if (plan.Promise == Promise.Once && !partition.IsOver && !_broken.Contains(batch.Lane) && (load.IsPassing(error) || !isInSequence))
        {
            _again = [.. _again.Append(batch).OrderBy(b => b.First)];
            return;
        }

        partition.Doubt(batch);
        if (plan.Promise == Promise.Once)
        {
            // The lane's sequence has a gap now.
            _broken.Add(batch.Lane);
            _lanes.Remove(batch.Lane);
            partition.CloseLane(batch.Lane);
        }
    }

    private void LoseConnection()
    {
        var open = new List<SentBatch>();
        while (_inFlight.TryDequeue(out var batches))
        {
            LeaveTopics(batches);
            open.AddRange(batches);
        }

        if (plan.Promise != Promise.Once)
        {
            open.ForEach(b => b.Lane.Ledger.Doubt(b));
            return;
        }

        _again = [.. _again.Concat(open).Where(b => !b.Lane.Ledger.IsOver).OrderBy(b => b.First)];
    }

    private void LeaveTopics(List<SentBatch> batches)
    {
        if (plan.ByName)
        {
            batches.Select(b => b.Lane.Ledger.Topic).Distinct().ToList().ForEach(t => t.LeaveByName());
        }
    }
}
