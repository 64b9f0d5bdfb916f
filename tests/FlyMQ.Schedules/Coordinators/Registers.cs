using FlyMQ.Coordination;
using FlyMQ.Protocol;
using FlyMQ.Schedules.Control;
using Microsoft.Coyote.Specifications;

namespace FlyMQ.Schedules.Coordinators;

/// <summary>
/// A small shard with everything that a runner serves: registers, whose values only records change, and requests that wait for the next change of one until their
/// session ends. Checks that it has the partition for itself.
/// </summary>
internal sealed class Registers(Ownership ownership) : ICoordinatorShard
{
    public const int SessionMs = 2000;

    private readonly SortedDictionary<string, long> _values = new(StringComparer.Ordinal);
    private readonly SortedDictionary<string, List<Request>> _waiting = new(StringComparer.Ordinal);
    private readonly Deadlines _sessions = new();
    private bool _hasFailed;

    public IReadOnlyCollection<string> Entries => _values.Keys;

    public long RecordBytes => _values.Sum(value => new Register(value.Key, value.Value).Bytes);

    public long MemoryBytes => RecordBytes;

    public IEnumerable<CoordinatorRecord> RecordsOf(string entry) => [new Register(entry, _values[entry])];

    public bool Holds(CoordinatorRecord record) => record is Register register && _values.TryGetValue(register.Name, out var value) && value == register.Value;

    public void Set(string register, long value, Request request, Effects effects)
    {
        Use();
        effects.Touch(register);
        effects.Records.Add(new Register(register, value));
        effects.Answer(() => request.Give(register, value), request.Fail);
    }

    public void Get(string register, Request request, Effects effects)
    {
        Use();
        var value = _values.GetValueOrDefault(register);
        effects.Answer(() => request.Give(register, value), request.Fail);
    }

    public void WaitForChange(string register, Request request, Effects effects, ShardContext context)
    {
        Use();
        effects.Touch(register);
        if (!_waiting.TryGetValue(register, out var waiting))
        {
            _waiting.Add(register, waiting = []);
        }

        waiting.Add(request);
        _sessions.Set(register, context.NowMs + SessionMs);
    }

    public CoordinatorRecord? Decode(ReadOnlyMemory<byte> key, ReadOnlyMemory<byte>? value) => Register.Decode(key, value!.Value);

    public void Load(CoordinatorRecord record, ShardContext context)
    {
        var register = (Register)record;
        ownership.CheckFree();
        _values[register.Name] = register.Value;
    }

    public void Apply(CoordinatorRecord record, ShardContext context, Effects effects)
    {
        var register = (Register)record;
        Use();
        ownership.Appended(register);
        if (register.Name == Register.Fatal)
        {
            _hasFailed = true;
            throw new InvalidOperationException("planted");
        }

        _values[register.Name] = register.Value;
        foreach (var request in TakeWaiting(register.Name))
        {
            effects.Answer(() => request.Give(register.Name, register.Value), request.Fail);
        }
    }

    public void Loaded(ShardContext context)
    {
        Pauses.Pass();
        ownership.CheckFree();
        ownership.Owner = this;
    }

    public IReadOnlyList<string> Due(ShardContext context) => _sessions.Until(context.NowMs);

    public void Tick(string entry, Effects effects, ShardContext context)
    {
        Use();
        effects.Touch(entry);
        Refuse(entry, ErrorCode.RebalanceInProgress, effects);
    }

    public long NextDeadlineMs() => _sessions.Next;

    public IReadOnlyCollection<string> Orphaned(ShardContext context) => [];

    public void Upkeep(string entry, Effects effects, ShardContext context) => Use();

    public void Restore(string entry, ErrorCode error, Effects effects, ShardContext context) => Refuse(entry, error, effects);

    public void Abandon(ErrorCode error, Effects effects)
    {
        Pauses.Pass();
        foreach (var register in _waiting.Keys.ToList())
        {
            Refuse(register, error, effects);
        }

        if (ownership.Owner == this)
        {
            ownership.Owner = null;
        }

        if (_hasFailed)
        {
            throw new InvalidOperationException("planted, and not the first");
        }
    }

    private void Refuse(string register, ErrorCode error, Effects effects)
    {
        foreach (var request in TakeWaiting(register))
        {
            effects.Answer(() => request.Fail(error), request.Fail);
        }
    }

    private List<Request> TakeWaiting(string register)
    {
        _sessions.Set(register, long.MaxValue);
        return _waiting.Remove(register, out var waiting) ? waiting : [];
    }

    private void Use()
    {
        Pauses.Pass();
        Specification.Assert(ownership.Owner == this, "An owner goes on beside the next one.");
    }
}
