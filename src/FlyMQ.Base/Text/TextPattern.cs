using System.Collections;
using static FlyMQ.Base.Text.PatternPart;

namespace FlyMQ.Base.Text;

/// <summary>
/// A regular expression that a client has written. It is matched against whole texts, and never backtracks: each character costs at most <see cref="MaxSteps"/> steps, whatever pattern and text
/// are (docs/decisions/0025). Safe to call from any thread.
/// </summary>
/// <remarks>
/// The pattern becomes states (Thompson's construction), and a match follows all ways through them at once. It reads the text backwards. So one pass finds all places where a lookahead holds.
/// </remarks>
public sealed class TextPattern
{
    /// <summary>The longest pattern, in characters.</summary>
    public const int MaxLength = 1000;

    /// <summary>The most parts and ranges of characters, with all counts written out.</summary>
    private const int MaxSteps = 2000;

    /// <summary>The state in which the pattern, or a lookahead, has matched.</summary>
    private const int Matched = 0;

    private readonly List<State> _states = [default];

    // The first states of the lookaheads. One that is within another comes before it.
    private readonly List<int> _lookaheads = [];
    private readonly int _first;
    private readonly bool _isEcma;
    private int _steps;

    private TextPattern(PatternPart pattern, bool isEcma = false)
    {
        _isEcma = isEcma;
        _first = Add(pattern, Matched);
    }

    /// <summary>The most steps that a character costs.</summary>
    public int Steps => _steps;

    /// <summary>Null if the pattern is wrong or too large, or has something that is not supported.</summary>
    public static TextPattern? Of(string pattern) => Of(pattern, isRe2: false, isEcma: false);

    /// <summary>The same for a consumer's subscription, which has RE2's syntax (KIP-848).</summary>
    public static TextPattern? ForTopics(string pattern) => Of(pattern, isRe2: true, isEcma: false);

    /// <summary>The same for JSON Schema, which has the syntax of ECMA-262 and counts code points.</summary>
    public static TextPattern? ForSchema(string pattern) => Of(pattern, isRe2: false, isEcma: true);

    private static TextPattern? Of(string pattern, bool isRe2, bool isEcma)
    {
        try
        {
            return pattern.Length <= MaxLength ? new TextPattern(new PatternParser(pattern, isSearch: isEcma, isRe2, isEcma).Read(), isEcma) : null;
        }
        catch (FormatException)
        {
            return null;
        }
    }

    /// <summary>A pattern for a search in records. It also knows <c>\b</c>, <c>\n</c> and <c>\r</c>, and the cases of all alphabets.</summary>
    /// <exception cref="FormatException">The pattern is wrong or too large, or has something that is not supported.</exception>
    public static TextPattern ForSearch(string pattern, bool ignoresCase) => pattern.Length <= MaxLength
        ? new TextPattern(new PatternParser(pattern, isSearch: true).Read(ignoresCase))
        : throw new FormatException("The pattern is too long.");

    /// <summary>Whether the whole text matches.</summary>
    public bool IsMatch(string text) => BeginningsIn(text, mayEndAnywhere: false, checkTime: null)[0];

    /// <summary>Whether a part of the text matches.</summary>
    /// <param name="checkTime">Is called every thousand characters, and may throw.</param>
    public bool IsFoundIn(string text, Action checkTime) => BeginningsIn(text, mayEndAnywhere: true, checkTime).HasAnySet();

    private BitArray BeginningsIn(string text, bool mayEndAnywhere, Action? checkTime)
    {
        var match = new Match(_states, text, _isEcma, checkTime);
        foreach (var lookahead in _lookaheads)
        {
            match.Lookaheads.Add(match.BeginningsOf(lookahead, mayEndAnywhere: true));
        }

        return match.BeginningsOf(_first, mayEndAnywhere);
    }

    /// <param name="part">Becomes states.</param>
    /// <param name="next">The state that follows them, which matches the text before the part.</param>
    /// <returns>The first of them.</returns>
    private int Add(PatternPart part, int next)
    {
        // The spaces of Unicode are ten ranges, so a schema pays only for the bisection that finds one.
        var ranges = part is Character character ? character.Set.Ranges.Length : 1;
        if ((_steps += _isEcma ? Math.Max(1, int.Log2(ranges)) : ranges) > MaxSteps)
        {
            throw new FormatException("The pattern is too large.");
        }

        switch (part)
        {
            case Sequence sequence:
                return sequence.Parts.Aggregate(next, (before, inner) => Add(inner, before));
            case Choice choice:
                return choice.Parts.Select(inner => Add(inner, next)).Aggregate((one, other) => Add(new State(null, one, other)));
            case Repetition repetition:
                return Add(repetition, next);
            case Lookahead lookahead:
                _lookaheads.Add(Add(lookahead.Part, Matched));
                return Add(new State(part, next, _lookaheads.Count - 1));
            default:
                return Add(new State(part, next, 0));
        }
    }

    private int Add(Repetition repetition, int next)
    {
        var first = next;
        if (repetition.Max is null)
        {
            first = Add(default(State));
            var repeated = Add(repetition.Part, first);
            _states[first] = new State(null, repeated, next);
        }

        for (var count = repetition.Min; count < repetition.Max; count++)
        {
            first = Add(new State(null, Add(repetition.Part, first), next));
        }

        for (var count = 0; count < repetition.Min; count++)
        {
            first = Add(repetition.Part, first);
        }

        return first;
    }

    private int Add(State state)
    {
        _states.Add(state);
        return _states.Count - 1;
    }

    /// <param name="Part">A character, an anchor or a lookahead that has to be there. Null where two ways part.</param>
    /// <param name="Next">The state after it.</param>
    /// <param name="Other">The second way, or the number of the lookahead.</param>
    private readonly record struct State(PatternPart? Part, int Next, int Other);

    private sealed class Match(List<State> states, string text, bool isEcma, Action? checkTime)
    {
        private readonly bool[] _isReached = new bool[states.Count];
        private Stack<int> _here = new(), _before = new();

        /// <summary>For each lookahead, the places in the text where its pattern begins.</summary>
        public List<BitArray> Lookaheads { get; } = [];

        /// <summary>For each place in the text, whether a match begins there.</summary>
        public BitArray BeginningsOf(int first, bool mayEndAnywhere)
        {
            var beginnings = new BitArray(text.Length + 1);
            for (var place = text.Length; place >= 0; place -= EndsPair(place) ? 2 : 1)
            {
                if (place % 1024 == 0)
                {
                    checkTime?.Invoke();
                }

                if (mayEndAnywhere || place == text.Length)
                {
                    _here.Push(first);
                }

                Array.Clear(_isReached);
                while (_here.TryPop(out var state))
                {
                    Follow(state, place);
                }

                beginnings[place] = _isReached[Matched];
                (_here, _before) = (_before, _here);
            }

            return beginnings;
        }

        private bool EndsPair(int place) => isEcma && place > 1 && char.IsSurrogatePair(text[place - 2], text[place - 1]);

        private bool IsInWord(int index) => index >= 0 && index < text.Length && ((isEcma ? char.IsAsciiLetterOrDigit(text[index]) : char.IsLetterOrDigit(text[index])) || text[index] == '_');

        private void Follow(int state, int place)
        {
            var isNew = !_isReached[state];
            _isReached[state] = true;
            if (!isNew || state == Matched)
            {
                return;
            }

            var (part, next, other) = states[state];
            switch (part)
            {
                case null:
                    _here.Push(next);
                    _here.Push(other);
                    break;
                case Character character when place > 0 && character.Set.Contains(EndsPair(place) ? char.ConvertToUtf32(text, place - 2) : text[place - 1]):
                    _before.Push(next);
                    break;
                case Anchor anchor when place == (anchor.IsEnd ? text.Length : 0):
                case WordEdge when IsInWord(place - 1) != IsInWord(place):
                case Lookahead lookahead when Lookaheads[other][place] != lookahead.IsNegated:
                    _here.Push(next);
                    break;
            }
        }
    }
}
