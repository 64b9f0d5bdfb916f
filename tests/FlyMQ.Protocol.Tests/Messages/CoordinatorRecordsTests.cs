using FlyMQ.Protocol.Messages.Coordinator;
using FlyMQ.Protocol.Tests.Layouts;

namespace FlyMQ.Protocol.Tests.Messages;

/// <summary>The records of <c>__consumer_offsets</c> against Apache Kafka's jars.</summary>
public sealed class CoordinatorRecordsTests
{
    private const string Jar = "kafka-group-coordinator";

    // Kafka calls the first number of a key its type, and FlyMQ its version.
    [Theory]
    [InlineData(nameof(OffsetCommitKey), 0, "LegacyOffsetCommitKey")]
    [InlineData(nameof(OffsetCommitKey), 1, "OffsetCommitKey")]
    [InlineData(nameof(GroupMetadataKey), 2, "GroupMetadataKey")]
    public void A_key_is_laid_out_as_Kafkas(string name, short type, string kafkaName)
    {
        Assert.Equal(ReferenceLayouts.ApiKeyOf(kafkaName, Jar), type);
        Assert.Equal(Shape(ReferenceLayouts.Of(kafkaName, Jar), 0), Shape(MessageCodec.All[name].Layout, type));
    }

    [Theory]
    [InlineData(nameof(OffsetCommitValue))]
    [InlineData(nameof(GroupMetadataValue))]
    public void A_value_is_laid_out_as_Kafkas_in_every_version(string name)
    {
        var (expected, declared) = (ReferenceLayouts.Of(name, Jar), MessageCodec.All[name].Layout);

        Assert.Equal(expected.Versions, declared.Versions);
        Assert.All(expected.Versions, version => Assert.Equal(Shape(expected, version), Shape(declared, version)));
    }

    private static IEnumerable<string> Shape(MessageLayout layout, short version) =>
        layout
            .FieldsIn(version)
            .Select(f => $"{f.Path[layout.Name.Length..]} {(f.Field with { Default = "" }).Describe(version)}")
            .Append(layout.IsFlexible(version) ? "flexible" : "fixed");
}
