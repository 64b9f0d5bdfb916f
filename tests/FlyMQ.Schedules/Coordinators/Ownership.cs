using FlyMQ.Records;
using FlyMQ.TestKit.Logs;
using Microsoft.Coyote.Specifications;

namespace FlyMQ.Schedules.Coordinators;

/// <summary>Knows which shard has the partition, and which values are safe on disk.</summary>
internal sealed class Ownership(MemoryLog log)
{
    private readonly Dictionary<Register, Offset> _ends = [];

    /// <summary>The shard that is loaded; null in between.</summary>
    public Registers? Owner { get; set; }

    public void CheckFree() => Specification.Assert(Owner is null, "A shard is loaded while another one is in use.");

    /// <summary>A record was appended, and is the log's last.</summary>
    public void Appended(Register register) => _ends.TryAdd(register, log.EndOffset);

    /// <summary>A client is told of a value.</summary>
    public void CheckFlushed(Register register)
        => Specification.Assert(register.Value == 0 || _ends[register] <= log.FlushedOffset, "A client was told of {0} before it was flushed.", register);
}
