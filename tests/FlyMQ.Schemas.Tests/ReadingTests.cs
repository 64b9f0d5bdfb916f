using FlyMQ.Schemas.Reading;

namespace FlyMQ.Schemas.Tests;

/// <summary>What the console and flymq-cli show, and what they guess.</summary>
public sealed class ReadingTests
{
    [Theory]
    [InlineData("\uFEFF// note\n/* more */ {'type':'record'}", "AVRO")]
    [InlineData("['null','int']", "AVRO")]
    [InlineData("'string'", "AVRO")]
    [InlineData("{'name':'R','fields':[]}", "AVRO")]
    [InlineData("{'type':'object'}", "JSON")]
    [InlineData("{'$schema':'x','type':'string'}", "JSON")]
    [InlineData("{'properties':{}}", "JSON")]
    [InlineData("// {\nsyntax = 'proto3';", "PROTOBUF")]
    [InlineData("/* open", "PROTOBUF")]
    [InlineData("{'type':'string'}", null)]
    [InlineData("{'type':'array','items':{'type':'string'}}", null)]
    public void A_text_tells_its_format_unless_two_can_have_it(string text, string? format) =>
        Assert.Equal(format is null ? null : SchemaFormats.Parse(format), FormatDetection.Of(text.Replace('\'', '"')));

    [Fact]
    public void A_field_has_a_line_of_its_own_and_numbers_keep_their_digits() =>
        Assert.Equal(
            """
            {
              "type": "record",
              "name": "R",
              "fields": [
                {"name": "a", "type": ["double", "null"], "default": 1.10}
              ]
            }
            """.Split('\n'),
            SchemaLayout.LinesOf(
                SchemaFormat.Avro,
                """{"type":"record","name":"R","fields":[{"name":"a","type":["double","null"],"default":1.10}]}"""
            )
        );

    [Fact]
    public void The_lines_of_a_deep_and_wide_text_are_the_same_JSON_and_stay_in_proportion()
    {
        var text =
            $"{new string('[', 120)}{{}},[],null,\"é\\n\",{string.Join(',', Enumerable.Range(0, 20_000))}{new string(']', 120)}";

        var laidOut = string.Join('\n', SchemaLayout.LinesOf(SchemaFormat.Json, text));

        Assert.Equal(text, JsonText.Print(JsonText.Parse(laidOut, Budget.ToParse()), sortsKeys: false));
        Assert.InRange(laidOut.Length, text.Length, 10 * text.Length);
    }

    [Fact]
    public void A_diff_has_both_texts_and_keeps_as_many_lines_as_can_be_kept()
    {
        for (var seed = 0; seed < 2000; seed++)
        {
            var random = new Random(seed);
            string[] Lines() => random.GetItems(["a", "b", "c", ""], random.Next(12));
            var (before, after) = (Lines(), Lines());

            var diff = LineDiff.Of(before, after);

            Assert.Equal(before, diff.Where(line => line[0] != LineDiff.Added).Select(line => line[1..]));
            Assert.Equal(after, diff.Where(line => line[0] != LineDiff.Removed).Select(line => line[1..]));
            Assert.True(CommonLines(before, after) == diff.Count(line => line[0] == LineDiff.Kept), $"Seed {seed}");
        }
    }

    [Fact]
    public void A_comma_is_no_change_and_too_many_changes_replace_the_text()
    {
        Assert.Equal([" a,", "+b"], LineDiff.Of(["a"], ["a,", "b"]));
        var many = Enumerable.Range(0, LineDiff.MaxEdits + 1).Select(i => $"{i}").ToList();
        Assert.Equal(["-a", "+a", .. many.Select(line => $"+{line}")], LineDiff.Of(["a"], ["a", .. many]));
    }

    private static int CommonLines(string[] before, string[] after)
    {
        var row = new int[after.Length + 1];
        foreach (var line in before)
        {
            var above = row.ToArray();
            for (var i = 0; i < after.Length; i++)
            {
                row[i + 1] = line == after[i] ? above[i] + 1 : Math.Max(above[i + 1], row[i]);
            }
        }

        return row[^1];
    }
}
