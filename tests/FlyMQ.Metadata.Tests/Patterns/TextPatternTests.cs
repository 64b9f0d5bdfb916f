using System.Text.RegularExpressions;
using FlyMQ.Base.Text;

namespace FlyMQ.Metadata.Tests.Patterns;

public sealed class TextPatternTests
{
    [Theory]
    [InlineData("orders-.*", "orders-7", "my-orders-7")]
    [InlineData("^a|b$", "b", "ab")]
    [InlineData(@"10\.0\.\d{1,3}\.\d+", "10.0.200.1", "10.0.2000.1")]
    [InlineData(@"[^\s-]+\W\S\D", "ä.xy", "a-b.xy")]
    [InlineData(@"[]a-c-]\x41\u00e4\t", "]Aä\t", "dAä\t")]
    [InlineData("(?i)Java[^x]", "jAVAy", "javaX")]
    [InlineData("(?!test).*", "a-test", "test-a")]
    [InlineData("(?=.*a(?!b)).*c", "abac", "abc")]
    [InlineData(".", "x", "\n")]
    public void A_pattern_matches_as_in_Java(string pattern, string matching, string other) =>
        Assert.Equal((true, false), (TextPattern.Of(pattern)!.IsMatch(matching), TextPattern.Of(pattern)!.IsMatch(other)));

    /// <summary>With .NET's engine the first took gigabytes, and the second threw.</summary>
    [Theory]
    [InlineData("(?:()+?|)", "", "x")]
    [InlineData("(?!(()+?)x).", "y", "x")]
    [InlineData("((a*)*)*b", "aaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaab", "aaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaa")]
    public void A_repetition_of_nothing_ends(string pattern, string matching, string other) => A_pattern_matches_as_in_Java(pattern, matching, other);

    [Theory]
    [InlineData(@"(a)\1")]
    [InlineData("(?<=a)b")]
    [InlineData("a++")]
    [InlineData("a(?i)b")]
    [InlineData("[a[b]]")]
    [InlineData("[a-z&&b]")]
    [InlineData("[b-a]")]
    [InlineData(@"[\d-z]")]
    [InlineData(@"\p{L}")]
    [InlineData("a{2,1}")]
    [InlineData("a{99999999999}")]
    [InlineData("(a{100}){100}")]
    [InlineData("(){0,2000000000}")]
    public void What_cannot_be_matched_as_in_Java_at_a_bounded_cost_is_refused(string pattern) => Assert.Null(TextPattern.Of(pattern));

    [Fact]
    public void A_long_or_deep_pattern_is_refused()
    {
        Assert.NotNull(TextPattern.Of(new string('a', TextPattern.MaxLength)));
        Assert.Null(TextPattern.Of(new string('a', TextPattern.MaxLength + 1)));
        Assert.Null(TextPattern.Of(new string('(', 400) + new string(')', 400)));
    }

    [Fact]
    public void Any_characters_are_a_pattern_or_are_refused_and_never_throw()
    {
        var random = new Random(1);
        var read = Enumerable.Range(0, 100_000).Select(_ => TextPattern.Of(new string(random.GetItems<char>(@"((()))[]{}?*+|\^$.-,:=!aaxud12", random.Next(12))))).OfType<TextPattern>().ToList();
        Assert.InRange(read.Count(pattern => pattern.IsMatch("a") | pattern.IsMatch("")), 1000, read.Count - 1000);
    }

    [Fact]
    public void Random_patterns_match_what_the_linear_engine_of_dotnet_matches()
    {
        var random = new Random(1);
        for (var i = 0; i < 300; i++)
        {
            var pattern = RandomPattern(depth: 3);
            var (ours, theirs) = (TextPattern.Of(pattern)!, new Regex($@"\A(?:{pattern})\z", RegexOptions.NonBacktracking));
            for (var k = 0; k < 60; k++)
            {
                var text = new string(random.GetItems<char>("abc", random.Next(6)));
                Assert.True(theirs.IsMatch(text) == ours.IsMatch(text), $"{pattern} with '{text}'");
            }
        }

        string RandomPattern(int depth) => random.Next(depth == 0 ? 1 : 5) switch
        {
            0 => OneOf("a", "b", "c", ".", "[ab]", "[^a]", "^", "$", ""),
            1 => RandomPattern(depth - 1) + RandomPattern(depth - 1),
            2 => $"({RandomPattern(depth - 1)}|{RandomPattern(depth - 1)})",
            _ => $"({RandomPattern(depth - 1)}){OneOf("*", "+", "?", "*?", "{2}", "{0,2}", "{2,}")}",
        };

        string OneOf(params string[] choices) => choices[random.Next(choices.Length)];
    }
}
