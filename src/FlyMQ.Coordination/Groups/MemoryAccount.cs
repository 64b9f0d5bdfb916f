namespace FlyMQ.Coordination.Groups;

/// <summary>
/// One shard's use of a <see cref="GroupMemory"/>. A decision reserves what it expects to need, so that no other shard can take it. The real charge comes later, and is paid from that reservation.
/// Used by the shard's owner only.
/// </summary>
public sealed class MemoryAccount(GroupMemory memory)
{
    private long _reserved;
    private string _payer = "";

    /// <inheritdoc cref="GroupMemory.TryTake"/>
    public bool TryReserve(long added, MemoryClaim claim, string payer)
    {
        if (payer != _payer)
        {
            // A decision has one payer, so the decision before is over.
            Release();
            _payer = payer;
        }

        var isTaken = memory.TryTake(added, claim, payer);
        _reserved += isTaken ? Math.Max(0, added) : 0;
        return isTaken;
    }

    /// <inheritdoc cref="GroupMemory.Intern"/>
    public string Intern(string payer) => memory.Intern(payer);

    /// <summary>Counts bytes that a group has taken, or with a negative number has freed.</summary>
    public void Change(long bytes, string payer)
    {
        var prepaid = payer == _payer ? Math.Clamp(bytes, 0, _reserved) : 0;
        _reserved -= prepaid;
        memory.Change(bytes - prepaid, payer);
    }

    /// <summary>Charges a group's bytes to another payer. The new charge comes first, so that no other shard can take the bytes in between.</summary>
    public void Move(long bytes, string from, string to)
    {
        memory.Change(bytes, to);
        memory.Change(-bytes, from);
    }

    /// <summary>Gives back what was reserved and not needed. Called between decisions.</summary>
    public void Release()
    {
        memory.Change(-_reserved, _payer);
        _reserved = 0;
    }
}
