namespace FlyMQ.Records;

/// <summary>The subject to which a schema has to belong. The names are those of Confluent's classes.</summary>
public enum SubjectStrategy
{
    /// <summary><c>TOPIC-key</c> or <c>TOPIC-value</c>.</summary>
    TopicNameStrategy,

    /// <summary>The full name of the record or message.</summary>
    RecordNameStrategy,

    /// <summary>The topic, a hyphen, and that name.</summary>
    TopicRecordNameStrategy,
}

/// <summary>What a topic demands of the schemas of its records.</summary>
/// <param name="Keys">Null if keys are not checked, as is <paramref name="Values"/>.</param>
/// <param name="ChecksPayloads">Each of those has to be a value of its schema.</param>
public sealed record SchemaValidation(SubjectStrategy? Keys, SubjectStrategy? Values, bool ChecksPayloads)
{
    /// <summary>The check parses schemas, and needs more of a record than its ids.</summary>
    public bool OpensRecords =>
        ChecksPayloads || Keys > SubjectStrategy.TopicNameStrategy || Values > SubjectStrategy.TopicNameStrategy;
}
