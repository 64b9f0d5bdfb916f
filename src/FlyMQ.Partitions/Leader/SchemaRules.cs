using System.Buffers;
using FlyMQ.Protocol;
using FlyMQ.Records;

namespace FlyMQ.Partitions.Leader;

/// <summary>Has whole records checked against their schemas, within a budget for the batch. <see cref="RecordRules"/> has ids checked as it steps over them.</summary>
internal static class SchemaRules
{
    /// <summary>A batch with more bytes or steps has to wait for a place among the heavy work.</summary>
    private const long OrdinaryBytes = 2 << 20,
        OrdinarySteps = 2_000_000;

    private const long StepsOfBatch = 4_000_000,
        StepsOfByte = 64,
        MaxSteps = 64_000_000;

    /// <summary>Each takes an exception.</summary>
    private const int MaxRecordErrors = 10;

    /// <param name="batch">Its records are known to be well-formed.</param>
    /// <param name="recordBytes">Their size without compression.</param>
    /// <param name="mayBeHeavy">The caller has a place among the heavy work.</param>
    /// <returns>Null if all records pass.</returns>
    public static AppendVerdict? Check(
        in ReadOnlySequence<byte> batch,
        in RecordBatchHeader header,
        long recordBytes,
        ISchemaCheck check,
        bool mayBeHeavy
    )
    {
        if (recordBytes > OrdinaryBytes && !mayBeHeavy)
        {
            return AppendVerdict.PutOff();
        }

        var fault = OpenedBatch.TryOpen(batch, header, (int)recordBytes + 1, out var opened);
        try
        {
            return opened is null ? AppendVerdict.Refuse(fault) : CheckAll(opened, check, mayBeHeavy);
        }
        finally
        {
            opened?.Dispose();
            check.EndBatch();
        }
    }

    /// <summary>The log may have the batch from before the topic or the registry changed, so the refusal does not hold for a retry.</summary>
    public static AppendVerdict Refusal(in RecordBatchHeader header, ISchemaCheck check, List<RecordError> errors) =>
        check.IsInDoubt
            ? AppendVerdict.Refuse(
                ErrorCode.RequestTimedOut,
                "This node does not know a schema of the batch, and reaches no leader of the metadata quorum."
            )
            : AppendVerdict.Refuse(
                ErrorCode.InvalidRecord,
                $"Record {errors[0].Index} of the batch has been rejected. {errors[0].Message}",
                errors
            ) with
            {
                DependsOnLoad = true,
                Header = header,
            };

    private static AppendVerdict? CheckAll(OpenedBatch opened, ISchemaCheck check, bool mayBeHeavy)
    {
        var steps = Math.Min(MaxSteps, StepsOfBatch + (StepsOfByte * opened.RecordBytes.Length));
        var end = check.Steps + (mayBeHeavy ? steps : OrdinarySteps);
        List<RecordError> errors = [];
        var records = opened.Records;
        for (var index = 0; errors.Count < MaxRecordErrors && records.MoveNext(); index++)
        {
            var problem = check.ProblemOf(records.Current, end);
            if (check.Steps > end)
            {
                if (!mayBeHeavy && errors.Count == 0)
                {
                    return AppendVerdict.PutOff();
                }

                errors.AddRange(
                    errors.Count > 0 ? [] : [new(index, "The batch takes too long to check. Send smaller ones.")]
                );
                break;
            }

            if (problem is not null)
            {
                errors.Add(new RecordError(index, problem));
            }
        }

        return errors.Count == 0 ? null : Refusal(opened.Header, check, errors);
    }
}
