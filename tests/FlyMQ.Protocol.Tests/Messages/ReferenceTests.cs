using System.Globalization;
using FlyMQ.Protocol.Messages;
using FlyMQ.Protocol.Tests.Layouts;

namespace FlyMQ.Protocol.Tests.Messages;

/// <summary>The declarations against Apache Kafka's jars, version by version.</summary>
public sealed class ReferenceTests
{
    // FlyMQ still speaks the versions that Kafka 4 has withdrawn. Only those had these fields.
    private static readonly string[] Withdrawn =
    [
        "DescribeConfigsResponse.Results.Configs.IsDefault bool in 0",
        "ListOffsetsRequest.Topics.Partitions.MaxNumOffsets int32 = 1 in 0",
        "ListOffsetsResponse.Topics.Partitions.OldStyleOffsets []int64 in 0",
        "OffsetCommitRequest.Topics.Partitions.CommitTimestamp int64 = -1 in 1",
    ];

    public static TheoryData<string> Names =>
        new(
            MessageCodec
                .All.Keys.Order(StringComparer.Ordinal)
                .Where(name => MessageCodec.All[name].Type.Namespace != "FlyMQ.Protocol.Messages.Coordinator")
        );

    [Theory, MemberData(nameof(Names))]
    public void A_declaration_says_what_Kafka_says_in_every_version(string name)
    {
        var expected = ReferenceLayouts.Of(name);
        var declared = MessageCodec.All[name].Layout;

        Assert.InRange(declared.Min, 0, expected.Min);
        Assert.Equal((expected.Max, expected.FlexibleSince), (declared.Max, declared.FlexibleSince));
        foreach (var version in declared.Versions)
        {
            Assert.Equal(Lines(expected, version), Lines(declared, version).Where(line => !Withdrawn.Contains(line)));
        }

        if (declared.IsRequest)
        {
            Assert.Equal(expected.NewestIsUnstable, declared.NewestIsUnstable);
            // FlyMQ may refuse to leave out a field that Kafka would drop.
            Assert.Subset(Ignorable(expected), Ignorable(declared));
        }
    }

    [Fact]
    [Trait("long", "kafka")]
    public void Every_error_code_has_Kafkas_number_name_and_retriability()
    {
        var rows = Installed
            .KafkaTable("errors")
            .Select(row =>
                (
                    Code: (ErrorCode)short.Parse(row[0], CultureInfo.InvariantCulture),
                    Name: row[1],
                    Retriable: row[2] == "true"
                )
            );

        Assert.Equal(
            rows.OrderBy(r => r.Code),
            Enum.GetValues<ErrorCode>()
                .Select(code => (Code: code, Name: code.KafkaName(), Retriable: code.IsRetriable()))
                .OrderBy(r => r.Code)
        );
    }

    [Fact]
    public void Api_keys_are_Kafkas()
    {
        foreach (var api in ApiTable.All)
        {
            Assert.Equal((api.Name, ReferenceLayouts.ApiKeyOf($"{api.Name}Request")), (api.Name, (short)api.Key));
        }
    }

    private static IEnumerable<string> Lines(MessageLayout layout, short version) =>
        layout.FieldsIn(version).Select(f => $"{f.Path} {f.Field.Describe(version)} in {version}");

    private static HashSet<string> Ignorable(MessageLayout layout) =>
        [.. layout.Versions.SelectMany(layout.FieldsIn).Where(f => f.Field.Ignorable).Select(f => f.Path)];
}
