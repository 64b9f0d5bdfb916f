using System.Text.RegularExpressions;

namespace FlyMQ.Compatibility.SideBySide;

/// <summary>Differences from Apache Kafka that are meant, or that belong to a feature FlyMQ does not have yet.</summary>
/// <param name="Questions">The questions as the transcript writes them; <c>*</c> stands for any text.</param>
/// <param name="FlyMQ">FlyMQ's answer to each of them, also with <c>*</c>. Another answer is another difference.</param>
/// <param name="Shown">The difference in words, for README.md beside this file.</param>
/// <param name="Reason">The reason for it, for the same page.</param>
internal sealed record KnownDifference(string[] Questions, string FlyMQ, string Shown, string Reason)
{
    public bool Covers(string question, Difference difference) => Matches(question, difference.Question) && Matches(FlyMQ, difference.FlyMQ);

    private static bool Matches(string pattern, string text) =>
        Regex.IsMatch(text, $@"\A{Regex.Escape(pattern).Replace(@"\*", ".*", StringComparison.Ordinal)}\z", RegexOptions.CultureInvariant | RegexOptions.Singleline);
}
