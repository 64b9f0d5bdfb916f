using FlyMQ.Metadata;
using FlyMQ.Protocol;

namespace FlyMQ.Cluster.Tests.Model;

/// <summary>
/// An idempotent producer of one partition, with five batches in flight. It repeats them in their order.
/// </summary>
internal sealed class Producer : Actor
{
    private const int Window = 5;
    private const int BrokerTimeoutMs = 800;
    private const int AnswerTimeoutMs = 1100;

    private readonly SimulatedCluster _cluster;
    private readonly Ledger _ledger;
    private readonly long _id;
    private readonly short _acks;
    private readonly List<Flight> _flights = [];
    private PartitionImage? _known;
    private Connection? _connection;
    private short _epoch;
    private int _sequence;
    private int _made;

    public Producer(SimulatedCluster cluster, Ledger ledger, long id, short acks)
        : base(cluster.World, Network.Clients)
    {
        (_cluster, _ledger, _id, _acks) = (cluster, ledger, id, acks);
        Start(Produce());
    }

    public bool MakesBatches { get; set; } = true;

    /// <summary>Now and then a broker stands still between the append of a batch and its wait.</summary>
    public bool MeetsPauses { get; set; } = true;

    public bool IsIdle => _flights.Count == 0;

    private IEnumerable<Wait> Produce()
    {
        while (true)
        {
            yield return Wait.For(World.Random.Next(10, 400));
            var burst = MakesBatches ? World.Any(1, 1, 1, 2, Window) : 0;
            for (; burst > 0 && _flights.Count < Window; burst--)
            {
                var batch = _ledger.Make(_id, _epoch, _sequence, _made++, World.Random.Next(1, 5), _acks);
                _sequence += batch.Records;
                _flights.Add(new Flight(batch));
            }

            LookUpLeader();
            var isSilent = _flights.Exists(flight => flight.SentAtMs + AnswerTimeoutMs < World.NowMs);
            if (
                _connection is { } connection
                && (connection.IsReset || isSilent || connection.Server.Machine != _known!.Leader)
            )
            {
                Disconnect();
            }

            if (_known is { HasLeader: true })
            {
                _flights.FindAll(flight => flight is { SentAtMs: null, Batch.ClosedAtMs: null }).ForEach(Send);
            }
        }
    }

    // Any node may be asked, and its image may be old. The client takes no older leader epoch than it has (KIP-320).
    private void LookUpLeader()
    {
        var process = World.Any(_cluster.Nodes).Process;
        var told = process.Serves ? process.Image.PartitionOrNull(_cluster.OwnIdOf(_ledger.Partition)) : null;
        if (told is not null && (_known is null || told.LeaderEpoch > _known.LeaderEpoch))
        {
            _known = told;
        }
    }

    private void Disconnect()
    {
        _connection?.Close();
        _connection = null;
        _flights.ForEach(flight => flight.SentAtMs = null);
    }

    private void Send(Flight flight)
    {
        var leader = _cluster.Nodes[_known!.Leader - 1];
        var connection = _connection ??= new Connection(
            _cluster.Network,
            this,
            leader,
            Traffic.Produce,
            Traffic.Produce
        );
        var (server, sentAtMs, isFirst) = (connection.Server, World.NowMs, flight == _flights[0]);
        var request = new ProduceRequest(_ledger, flight.Batch, BrokerTimeoutMs);
        flight.SentAtMs = sentAtMs;
        connection.Ask(() =>
        {
            var partition = server.Serves ? server.Local.Open[_ledger.Partition] : null;
            if (partition is null || World.NowMs > sentAtMs + Ledger.RequestLifeMs)
            {
                connection.Shut();
                return;
            }

            var waitsAfterMs = MeetsPauses && World.Chance(0.02) ? World.Random.Next(2000) : 0;
            request.Handle(server, partition, connection.Number, waitsAfterMs, () =>
                connection.Answer(() => OnAnswer(flight, request, isFirst))
            );
        });
    }

    /// <param name="wasFirst">All earlier batches were acknowledged when this one was sent.</param>
    private void OnAnswer(Flight flight, ProduceRequest request, bool wasFirst)
    {
        flight.SentAtMs = null;
        switch (request.Error!.Value)
        {
            case ErrorCode.None:
                flight.Batch.ClosedAtMs = World.NowMs;
                _flights.RemoveRange(0, _flights.TakeWhile(f => f.Batch.ClosedAtMs is not null).Count());
                break;
            case ErrorCode.OutOfOrderSequenceNumber when wasFirst && _acks == 1:
                // A new leader lacks batches that were acknowledged. The producer gives up, and begins a new epoch.
                Disconnect();
                _flights.ForEach(f => f.Batch.ClosedAtMs ??= World.NowMs);
                _flights.Clear();
                (_epoch, _sequence) = ((short)(_epoch + 1), 0);
                break;
            case ErrorCode.OutOfOrderSequenceNumber when !wasFirst || !request.HasMetCurrentLeader:
                break;
            case ErrorCode.PolicyViolation when _ledger.Copies is not null && !request.HasMetCurrentLeader:
                // A deposed leader has not heard of the promotion.
                break;
            case var error when !error.IsRetriable():
                _ledger.Fail($"The application gets {error} for {flight.Batch}: {request.Outcome.Message}");
                break;
        }
    }

    private sealed class Flight(Batch batch)
    {
        public Batch Batch => batch;

        public long? SentAtMs { get; set; }
    }
}
