namespace FlyMQ.Base.Text;

/// <summary>A part of a regular expression, as <see cref="PatternParser"/> has read it.</summary>
internal abstract record PatternPart
{
    internal sealed record Character(CharacterSet Set) : PatternPart;

    internal sealed record Sequence(List<PatternPart> Parts) : PatternPart;

    internal sealed record Choice(List<PatternPart> Parts) : PatternPart;

    /// <param name="Part">The part that is repeated.</param>
    /// <param name="Min">The lowest count.</param>
    /// <param name="Max">The highest count; null if there is none.</param>
    internal sealed record Repetition(PatternPart Part, int Min, int? Max) : PatternPart;

    internal sealed record Lookahead(PatternPart Part, bool IsNegated) : PatternPart;

    /// <summary>The beginning or the end of the text.</summary>
    internal sealed record Anchor(bool IsEnd) : PatternPart;

    /// <summary>The beginning or the end of a word.</summary>
    internal sealed record WordEdge : PatternPart;
}
