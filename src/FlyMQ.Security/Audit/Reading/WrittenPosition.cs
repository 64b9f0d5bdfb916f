using System.Globalization;

namespace FlyMQ.Security.Audit.Reading;

/// <summary>A place in a partition, as people write it: <c>earliest</c>, <c>latest</c>, an offset, or a time.</summary>
/// <param name="Offset">A negative one counts from the end.</param>
public sealed record WrittenPosition(string? Word = null, long? Offset = null, DateTimeOffset? Time = null)
{
    public const string Earliest = "earliest",
        Latest = "latest";

    /// <summary>The form for a query. It means the same at any later time.</summary>
    public string Text => Word ?? Offset?.ToString(CultureInfo.InvariantCulture) ?? WrittenTime.Write(Time!.Value);

    /// <exception cref="FormatException">The text has no reading or two, or is out of range. The message says why.</exception>
    public static WrittenPosition Parse(string text, DateTimeOffset now, TimeUse use)
    {
        text = text.Trim();
        if (text.ToLowerInvariant() is (Earliest or Latest) and var word)
        {
            return new WrittenPosition(word);
        }

        var digits = text.AsSpan(text is ['+' or '-', ..] ? 1 : 0);
        if (digits.IsEmpty || digits.ContainsAnyExceptInRange('0', '9'))
        {
            return new WrittenPosition(Time: WrittenTime.Parse(text, now, use));
        }

        if (!long.TryParse(text, NumberStyles.AllowLeadingSign, CultureInfo.InvariantCulture, out var offset))
        {
            throw new FormatException("It is too large for an offset.");
        }

        return text[0] == '+' ? throw new FormatException("It looks like a shift. An offset has no plus sign.")
            : offset == 0 && text[0] == '-' ? new WrittenPosition(Latest)
            : new WrittenPosition(Offset: offset);
    }

    /// <summary>The position in words, for a preview: <c>offset 5</c>, or a time with its age.</summary>
    public string Describe(DateTimeOffset now) =>
        this switch
        {
            { Time: { } time } => WrittenTime.Describe(time, now),
            { Offset: { } offset } => string.Create(CultureInfo.InvariantCulture, $"offset {offset}"),
            _ => Word == Earliest ? "the start" : "the end",
        };

    /// <summary>Says why an offset beyond the partitions cannot be meant. Null if it can.</summary>
    /// <param name="end">The highest end of the chosen partitions.</param>
    /// <param name="mayExceed">An offset beyond the end stands for the end, unless it looks like a time.</param>
    public string? RangeProblem(long end, DateTimeOffset now, bool mayExceed)
    {
        if (!(Offset > end))
        {
            return null;
        }

        var beyond = string.Create(CultureInfo.InvariantCulture, $"The longest partition ends at offset {end}");
        return WrittenTime.Read(Text) is { } time && Math.Abs(time.Year - now.Year) <= 10
                ? $"{beyond}, and {Text} looks like a time. A bare number is an offset, so write {WrittenTime.Write(time)}."
            : mayExceed ? null
            : $"{beyond}, before {Text}.";
    }

    /// <summary>Whether both are offsets or both are times, and this one is the later.</summary>
    public bool IsAfter(WrittenPosition other) => Time > other.Time || (other.Offset >= 0 && Offset > other.Offset);
}
