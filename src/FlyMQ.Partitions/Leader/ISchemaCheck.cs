using FlyMQ.Records;

namespace FlyMQ.Partitions.Leader;

/// <summary>Checks one topic's records against the schema registry, for one request. Used by one thread at a time.</summary>
public interface ISchemaCheck
{
    /// <summary>Whole records are checked. That takes long, so it never runs on a thread of the sockets.</summary>
    bool OpensRecords { get; }

    /// <summary>This node knows all schemas that any node had registered when the request arrived.</summary>
    bool IsCurrent { get; set; }

    /// <summary>An id was refused that another node may just have given. Setting <see cref="IsCurrent"/> to anything resets it.</summary>
    bool IsInDoubt { get; }

    /// <summary>The work so far, in steps of up to about a microsecond.</summary>
    long Steps { get; }

    /// <summary>For a check that does not open records. Null if the record may be appended.</summary>
    string? ProblemOf(in SchemaId key, in SchemaId value);

    /// <summary>For a check that does. Null if the record may be appended.</summary>
    /// <param name="lastStep">The check gives up within the record when <see cref="Steps"/> passes this.</param>
    string? ProblemOf(in Records.Record record, long lastStep);

    /// <summary>Gives back the memory of those checks. Nothing counts it while the request waits.</summary>
    void EndBatch();
}
