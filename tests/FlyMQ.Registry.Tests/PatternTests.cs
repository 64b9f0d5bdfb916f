using System.Text.Json;
using FlyMQ.Broker.Limits;
using FlyMQ.Records;
using FlyMQ.Registry.RecordChecks;
using FlyMQ.Registry.Store;
using FlyMQ.Schemas;
using FlyMQ.Schemas.Values;

namespace FlyMQ.Registry.Tests;

/// <summary>The patterns of JSON Schema are those of ECMA-262, with its flag <c>u</c>.</summary>
public sealed class PatternTests
{
    private readonly LocalRegistry _registry = new();

    [Theory]
    [InlineData("^.$", "🐲", true)]
    [InlineData("^..$", "🐲", false)]
    [InlineData("^🐲{2}$", "🐲🐲", true)]
    [InlineData("^🐲*$", "", true)]
    [InlineData("^[😀-😎]$", "😃", true)]
    [InlineData("^[🐲]$", "🐉", false)]
    [InlineData(@"^[^a]\D\W\S$", "🐲🐲🐲🐲", true)]
    [InlineData(@"^\uD83D\uDC32+\u{1F409}$", "🐲🐲🐉", true)]
    [InlineData("^(?=.b).b$", "🐲b", true)]
    [InlineData(@"^\s+$", "\u00A0\uFEFF\u2003\u2029\u3000\t", true)]
    [InlineData(@"\s", "\u0085\u200B", false)]
    [InlineData(@"\S", "\u00A0", false)]
    [InlineData(@"^\S{1,600}$", "word", true)]
    [InlineData("^.$", "\u0085", true)]
    [InlineData(@"^a\b", "aé", true)]
    [InlineData(@"^\cJ\f\v[[&&]$", "\n\f\v[", true)]
    public void A_pattern_counts_code_points_and_knows_the_spaces_of_Unicode(string pattern, string text, bool fits)
    {
        var id = _registry.Register("s", SchemaFormat.Json, JsonSerializer.Serialize(new { pattern }));
        var codec = new CodecCache(MemoryGuard.None, maxBytes: 1 << 20).Of(_registry.Image, id, out _);

        var refusal = Xunit.Record.Exception(() =>
            codec.Check(new EncodedValue { Payload = JsonSerializer.SerializeToUtf8Bytes(text) }, new ValueWork())
        );

        Assert.Equal(fits, refusal is null);
        Assert.Contains(fits ? "" : "lacks the pattern", refusal?.Message ?? "", StringComparison.Ordinal);
    }

    [Fact]
    public void A_comparison_matches_names_as_a_check_does() =>
        Assert.True(Candidate.OptionsOf(new(_registry.Image, "s")).Matches(@"^.\s$", "🐲\u00A0"));
}
