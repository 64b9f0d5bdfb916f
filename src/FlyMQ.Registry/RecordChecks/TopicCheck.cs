using FlyMQ.Metadata;
using FlyMQ.Metadata.Schemas;
using FlyMQ.Partitions.Leader;
using FlyMQ.Records;
using FlyMQ.Schemas;
using FlyMQ.Schemas.Values;

namespace FlyMQ.Registry.RecordChecks;

/// <summary>Holds the records of one request to what their topic demands. It keeps no image, because the request may wait.</summary>
/// <param name="hidesNames">There are access rules. A producer then has no right to the schemas of other subjects than the topic's own.</param>
public sealed class TopicCheck(
    string topic,
    SchemaValidation asked,
    IMetadataQuorum metadata,
    CodecCache codecs,
    bool hidesNames
) : ISchemaCheck
{
    private readonly Part? _keys = asked.Keys is { } keys ? new Part(isKey: true, keys) : null;
    private readonly Part? _values = asked.Values is { } values ? new Part(isKey: false, values) : null;
    private ValueWork? _work;

    // The steps of parsing, and those of earlier batches.
    private long _otherSteps;

    public bool OpensRecords => asked.OpensRecords;

    public bool IsCurrent
    {
        get;
        set => (field, IsInDoubt) = (value, false);
    }

    public bool IsInDoubt { get; private set; }

    public long Steps => _otherSteps + (_work?.Spent ?? 0);

    public string? ProblemOf(in SchemaId key, in SchemaId value) =>
        (_keys is null || _keys.HasPassed(key) ? null : ProblemOfId(_keys, key, name: null))
        ?? (_values is null || _values.HasPassed(value) ? null : ProblemOfId(_values, value, name: null));

    public string? ProblemOf(in Record record, long lastStep) =>
        ProblemOf(_keys, record, lastStep) ?? ProblemOf(_values, record, lastStep);

    public void EndBatch()
    {
        (_otherSteps, _work) = (Steps, null);
        _keys?.Codec = null;
        _values?.Codec = null;
    }

    private string? ProblemOf(Part? part, in Record record, long lastStep)
    {
        var value = part is null ? default : EncodedValue.Of(record, part.IsKey);
        if (part is null || value.Id.Kind == SchemaIdKind.OfNull)
        {
            return null;
        }

        try
        {
            var isOfTopic = part.Strategy == SubjectStrategy.TopicNameStrategy;
            var name = isOfTopic ? null : CodecOf(part, value.Id)?.RecordNameOf(value);
            if (ProblemOfId(part, value.Id, name) is { } problem)
            {
                return problem;
            }

            if (asked.ChecksPayloads)
            {
                // The schema may have been deleted since its id has passed.
                var codec = CodecOf(part, value.Id) ?? throw new ValueException("at /: the schema is deleted");
                (_work ??= new ValueWork()).Ceiling = lastStep - _otherSteps;
                codec.Check(value, _work);
            }

            return null;
        }
        catch (ValueException error)
        {
            return $"The {part} does not fit the schema {value.Id}{(Shows(part) ? $" {error.Message}" : "")}.";
        }
    }

    /// <param name="name">That of the record in its schema, if the strategy needs it and there is one.</param>
    private string? ProblemOfId(Part part, in SchemaId id, string? name)
    {
        if (!id.IsNamed)
        {
            return $"The {part} names no schema. This topic takes only what a serializer has written with the schema registry.";
        }

        if (part.Last == (id, name) || part.Passed?.Contains((id, name)) == true)
        {
            return null;
        }

        var image = metadata.Image.Schemas;
        var subject = part.Strategy switch
        {
            SubjectStrategy.TopicNameStrategy => $"{topic}-{part}",
            SubjectStrategy.RecordNameStrategy => name,
            _ => name is null ? null : $"{topic}-{name}",
        };
        if (subject is not null && image.IdsOf(id).Any(number => image.IsLiveIn(number, subject)))
        {
            part.Pass(id, name);
            return null;
        }

        IsInDoubt |= !IsCurrent;
        return subject is not null && Shows(part)
            ? $"The {part} has the schema {id}, which is no version of the subject {SchemaException.Quote(subject)}."
            : $"The {part} has the schema {id}, which is no version of the subject that {part.Strategy} gives it.";
    }

    /// <summary>Null if the registry has no such schema.</summary>
    private ValueCodec? CodecOf(Part part, in SchemaId id)
    {
        if (part.Codec is { } known && known.Id == id)
        {
            return known.Codec;
        }

        var image = metadata.Image.Schemas;
        if (image.IdsOf(id).FirstOrDefault() is not (> 0 and var number))
        {
            return null;
        }

        part.Codec = (id, codecs.Of(image, number, out var steps));
        _otherSteps += steps;
        return part.Codec.Value.Codec;
    }

    private bool Shows(Part part) => !hidesNames || part.Strategy == SubjectStrategy.TopicNameStrategy;

    /// <summary>What is known of the keys, or of the values. Most records have the schema of the one before.</summary>
    private sealed class Part(bool isKey, SubjectStrategy strategy)
    {
        private SchemaId _lastId;
        private string? _lastName;

        public bool IsKey => isKey;

        public SubjectStrategy Strategy => strategy;

        public (SchemaId Id, string? Name) Last => (_lastId, _lastName);

        /// <summary>Null until a second schema has passed.</summary>
        public HashSet<(SchemaId Id, string? Name)>? Passed { get; private set; }

        public (SchemaId Id, ValueCodec Codec)? Codec { get; set; }

        public bool HasPassed(in SchemaId id) =>
            id.Kind == SchemaIdKind.Number
                ? id.Number == _lastId.Number
                : id.Kind == SchemaIdKind.OfNull || id == _lastId;

        public void Pass(in SchemaId id, string? name)
        {
            if (_lastId.IsNamed)
            {
                (Passed ??= []).Add(Last);
            }

            _lastId = id;
            _lastName = name;
        }

        public override string ToString() => IsKey ? "key" : "value";
    }
}
