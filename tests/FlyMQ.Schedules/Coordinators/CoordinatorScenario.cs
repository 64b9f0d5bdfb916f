using FlyMQ.Broker.Coordinators;
using FlyMQ.Coordination;
using FlyMQ.Partitions;
using FlyMQ.Protocol;
using FlyMQ.Records;
using FlyMQ.Schedules.Control;
using FlyMQ.Storage;
using FlyMQ.TestKit.Logs;
using Microsoft.Coyote.Specifications;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Logging.Abstractions;
using Microsoft.Extensions.Time.Testing;

namespace FlyMQ.Schedules.Coordinators;

/// <summary>
/// Clients ask a coordinator's shard while its partition gets new leader epochs, the log cannot be read at first, requests fail and sessions end. Each request is
/// answered once, nothing is told before it is flushed, and every owner knows what clients were told by the one before.
/// </summary>
internal sealed class CoordinatorScenario : ITopicLookup, ITailMemory
{
    private const int Values = 2;

    private readonly RunnerFault _fault;
    private readonly FakeTimeProvider _time = new();
    private readonly MemoryLog _log = new() { Topic = "__consumer_offsets" };
    private readonly Ownership _ownership;
    private readonly Partition _partition;
    private ShardRunner<Registers> _owner = null!;
    private Task _ended = Task.CompletedTask;
    private int _epoch;
    private bool _timeWaits;
    private int _unanswered;
    private bool _mayUnload;
    private bool _isOver;

    private CoordinatorScenario(RunnerFault fault)
    {
        _fault = fault;
        _ownership = new Ownership(_log);
        _partition = new Partition(_log, new PartitionRules(), new ProducerOptions(), _time, NullLogger.Instance);
    }

    public static Func<Task> With(RunnerFault fault = RunnerFault.None) => async () =>
    {
        Pauses.Begin(maxBetween: 40);
        try
        {
            await new CoordinatorScenario(fault).RunAsync();
        }
        finally
        {
            Pauses.End();
        }
    };

    public Guid? IdOf(string topic) => null;

    public int PartitionsOf(string topic) => 0;

    public bool TailsAreFull => false;

    public bool LacksRoom => false;

    public bool IsFull => false;

    public bool IsReserveLow => false;

    public bool IsReserveAtRisk => false;

    public void SettleSoon()
    {
    }

    private async Task RunAsync()
    {
        if (Pauses.Next(4) == 0)
        {
            _log.FenceReason = "a disk that does not answer";
            _mayUnload = true;
        }

        _timeWaits = Pauses.Next(2) == 0;
        Lead();
        var machine = Task.WhenAll(new[] { Task.Run(Flush), Task.Run(PassTime) });
        await Task.WhenAll(new[]
        {
            Task.Run(() => WriteAsync("a")), Task.Run(() => WriteAsync("b")), Task.Run(() => WaitForChangesAsync("a")), Task.Run(() => ReadAsync("a")),
            Task.Run(FailAsync), Task.Run(ChangeLeader),
        });
        Lead();
        await ExpectAsync("a", Values);
        await ExpectAsync("b", Values);
        Specification.Assert(!_owner.HasFailed, "The shard is loaded and says that it has failed.");
        await _owner.DisposeAsync();
        _isOver = true;
        await machine;
    }

    private async Task WriteAsync(string register)
    {
        for (var value = 1; value <= Values; value++)
        {
            while (!await AskAsync(register, value, (shard, request, effects, _) => shard.Set(register, value, request, effects)))
            {
                Pauses.Nap();
            }

            await ExpectAsync(register, value);
        }
    }

    private async Task ExpectAsync(string register, long value)
    {
        while (!await AskAsync(register, value, (shard, request, effects, _) => shard.Get(register, request, effects)))
        {
            Pauses.Nap();
        }
    }

    private async Task ReadAsync(string register)
    {
        var known = 0L;
        for (var i = 0; i < 3; i++)
        {
            var (error, value) = await AskAsync((shard, request, effects, _) => shard.Get(register, request, effects));
            CheckUndisturbed(error);
            if (error == ErrorCode.None)
            {
                Specification.Assert(value >= known, "{0} was {1}, and then {2}.", register, known, value);
                known = value;
            }

            Pauses.Nap();
        }
    }

    private async Task WaitForChangesAsync(string register)
    {
        for (var i = 0; i < 2; i++)
        {
            var request = new Request(_ownership);
            var (error, _) = await AskAsync(request, (shard, effects, context) => shard.WaitForChange(register, request, effects, context));
            CheckUndisturbed(error == ErrorCode.RebalanceInProgress ? ErrorCode.None : error);
        }
    }

    private async Task FailAsync()
    {
        var (error, _) = await AskAsync((shard, request, effects, context) =>
        {
            shard.WaitForChange("c", request, effects, context);
            throw new InvalidOperationException("planted");
        });
        CheckUndisturbed(error == ErrorCode.UnknownServerError ? ErrorCode.None : error);
        (error, _) = await AskAsync((shard, request, effects, _) => shard.Set(Register.TooLong, 1, request, effects));
        CheckUndisturbed(error == ErrorCode.InvalidRequest ? ErrorCode.None : error);
        if (Pauses.Next(2) == 0)
        {
            _mayUnload = true;
            (error, _) = await AskAsync((shard, request, effects, _) => shard.Set(Register.Fatal, 1, request, effects));
            Specification.Assert(error != ErrorCode.None, "A request was answered though its record could not be applied.");
        }
    }

    private void ChangeLeader()
    {
        for (var changes = Pauses.Next(3); changes > 0; changes--)
        {
            Pauses.Nap();
            if (Pauses.Next(2) == 0)
            {
                _mayUnload = true;
                _partition.Resign(new LeaderEpoch(++_epoch));
                End();
                Pauses.Nap();
            }

            Lead();
        }
    }

    // As GroupCoordinator does it.
    private void Lead()
    {
        _mayUnload |= _epoch > 0;
        _partition.Lead(new LeaderEpoch(++_epoch));
        End();
        ILogger logger = _fault == RunnerFault.EndsWithAnException ? new FailingLogger() : NullLogger.Instance;
        var next = new ShardRunner<Registers>(
            _partition, new LeaderEpoch(_epoch), () => new Registers(_ownership), this, this, new ShardBacklogMemory(), TimeSpan.FromDays(1), _time, new CoordinatorEvents(logger));
        next.Start(_fault == RunnerFault.DoesNotAwaitTheOwnerBefore ? Task.CompletedTask : _ended);
        _owner = next;
    }

    private void End()
    {
        if (_owner is { } owner)
        {
            _ended = owner.DisposeAsync().AsTask();
        }
    }

    private void Flush()
    {
        while (!_isOver)
        {
            if (_fault == RunnerFault.AnswersBeforeTheFlush)
            {
                _log.Listener!.OnFlushed(_log.EndOffset);
                Pauses.Nap();
            }

            _log.Flush();
            for (var naps = Pauses.Naps(); naps > 0; naps--)
            {
                Pauses.Nap();
            }
        }
    }

    /// <summary>
    /// In half of the orders time stands still while a client waits for an answer (other than for a change), because no answer may need a time-out to come. In the others
    /// sessions end in the middle of requests.
    /// </summary>
    private void PassTime()
    {
        while (!_isOver)
        {
            Pauses.Nap();
            if (_unanswered == 0 || !_timeWaits)
            {
                _time.Advance(TimeSpan.FromSeconds(1));
                if (Pauses.Next(2) == 0)
                {
                    _log.FenceReason = null;
                }
            }
        }
    }

    /// <returns>False when the coordinator has to be asked again.</returns>
    private async Task<bool> AskAsync(string register, long expected, Action<Registers, Request, Effects, ShardContext> decide)
    {
        var (error, value) = await AskAsync(decide);
        CheckUndisturbed(error);
        Specification.Assert(error != ErrorCode.None || value == expected, "{0} is {1}, and clients were told that it is {2}.", register, value, expected);
        return error == ErrorCode.None;
    }

    private async Task<(ErrorCode Error, long Value)> AskAsync(Action<Registers, Request, Effects, ShardContext> decide)
    {
        var request = new Request(_ownership);
        _unanswered++;
        var answer = await AskAsync(request, (shard, effects, context) => decide(shard, request, effects, context));
        _unanswered--;
        return answer;
    }

    private async Task<(ErrorCode Error, long Value)> AskAsync(Request request, Action<Registers, Effects, ShardContext> decide)
    {
        await _owner.PostAsync(new ShardWork<Registers>(null, decide, request.Fail), CancellationToken.None);
        return await request.Answer;
    }

    private void CheckUndisturbed(ErrorCode error) => Specification.Assert(
        error is ErrorCode.None or ErrorCode.CoordinatorLoadInProgress || (error == ErrorCode.NotCoordinator && _mayUnload), "A request had to suffer for another one: {0}.", error);

    private sealed class FailingLogger : ILogger
    {
        public IDisposable? BeginScope<TState>(TState state)
            where TState : notnull => null;

        public bool IsEnabled(LogLevel logLevel) => logLevel >= LogLevel.Error;

        public void Log<TState>(LogLevel logLevel, EventId eventId, TState state, Exception? exception, Func<TState, Exception?, string> formatter)
        {
            if (eventId.Name == nameof(CoordinatorEvents.ShardFailed))
            {
                throw new InvalidOperationException("planted, in the log");
            }
        }
    }
}
