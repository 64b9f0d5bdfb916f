using FlyMQ.Protocol;

namespace FlyMQ.Coordination.Groups;

/// <summary>Remembers what each group of a shard was last charged in one <see cref="GroupMemory"/>. Used by the shard's owner only.</summary>
public sealed class GroupCharges(GroupMemory memory)
{
    private readonly Dictionary<string, (long Bytes, string Payer)> _ofGroup = new(StringComparer.Ordinal);

    public MemoryAccount Account { get; } = new(memory);

    /// <summary>The charges of all groups together.</summary>
    public long Bytes { get; private set; }

    /// <summary>The groups that are charged anything.</summary>
    public IReadOnlyCollection<string> Groups => _ofGroup.Keys;

    /// <summary>Replaces a group's charge. Allocates nothing for 0 bytes.</summary>
    public void Set(string groupId, long bytes, string payer)
    {
        if (_ofGroup.Remove(groupId, out var before))
        {
            // The same payer is charged the difference. If the old bytes were freed first, another shard could take them.
            Account.Change(before.Payer == payer ? bytes - before.Bytes : -before.Bytes, before.Payer);
        }

        Bytes += bytes - before.Bytes;
        Account.Change(before.Payer == payer ? 0 : bytes, payer);
        if (bytes > 0)
        {
            _ofGroup.Add(groupId, (bytes, payer));
        }
    }

    /// <summary>Gives back what was reserved and not needed, and the room of groups that are gone. Called between decisions.</summary>
    public void FreeUnused()
    {
        Account.Release();
        _ofGroup.ShrinkIfSparse();
    }
}
