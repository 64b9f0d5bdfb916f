using FlyMQ.Base.Text;

namespace FlyMQ.Broker.Tests.Groups;

/// <summary>Subscriptions have RE2's syntax, and match whole names.</summary>
public sealed class TopicPatternTests
{
    [Theory]
    [InlineData("orders", "orders", "orders.eu")]
    [InlineData("(^a.*)|(^b)", "ab", "ba")]
    [InlineData(@"a(?i)b(?-i)c", "aBc", "aBC")]
    [InlineData(@"(?i:a)b", "Ab", "AB")]
    [InlineData(@"(?P<x>a)(?<y>b)(?:c)", "abc", "ab")]
    [InlineData(@"[[:alpha:]_]+[[:^alpha:]]", "a_1", "a_b")]
    [InlineData(@"\pL\p{Nd}\PL", "a1-", "a1b")]
    [InlineData(@"\Qa.b\E+", "a.bb", "axb")]
    [InlineData(@"\A[\w-.]+\b\z", "a-b.c", "a-")]
    public void A_pattern_matches_one_name_and_not_the_other(string text, string matched, string other)
    {
        var pattern = TextPattern.ForTopics(text)!;

        Assert.Equal((true, false), (pattern.IsMatch(matched), pattern.IsMatch(other)));
    }

    [Theory]
    [InlineData("(?=a).*")]
    [InlineData("(?<!a)b")]
    [InlineData(@"(a)\1")]
    [InlineData("a**")]
    [InlineData("(?P<>a)")]
    [InlineData("(?i-)a")]
    [InlineData("[[:nothing:]]")]
    [InlineData(@"\p{")]
    [InlineData("(")]
    [InlineData("(?")]
    public void Other_syntax_is_refused(string text) => Assert.Null(TextPattern.ForTopics(text));
}
