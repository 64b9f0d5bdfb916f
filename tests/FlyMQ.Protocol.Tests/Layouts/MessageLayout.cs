namespace FlyMQ.Protocol.Tests.Layouts;

internal sealed record MessageLayout(string Name, short Min, short Max, short FlexibleSince, bool NewestIsUnstable, IReadOnlyList<FieldLayout> Fields)
{
    /// <summary>Tags from here on are FlyMQ's own. Kafka skips them.</summary>
    public const int FirstOwnTag = 10_000;

    public IEnumerable<short> Versions => Enumerable.Range(Min, Max - Min + 1).Select(v => (short)v);

    public bool IsFlexible(short version) => version >= FlexibleSince;

    public bool IsRequest => Name.EndsWith("Request", StringComparison.Ordinal);

    /// <summary>The fields of a version that Kafka knows, nested ones too, each with a path such as <c>FetchRequest.Topics.TopicId</c>.</summary>
    public IEnumerable<(string Path, FieldLayout Field)> FieldsIn(short version) => Flatten(Name, Fields, version);

    private static IEnumerable<(string Path, FieldLayout Field)> Flatten(string parent, IEnumerable<FieldLayout> fields, short version) =>
        fields.Where(f => f.IsIn(version) && f.Tag is null or < FirstOwnTag)
            .SelectMany(f => Flatten($"{parent}.{f.Name}", f.Fields, version).Prepend(($"{parent}.{f.Name}", f)));
}
