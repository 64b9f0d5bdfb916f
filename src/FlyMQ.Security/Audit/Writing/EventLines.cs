namespace FlyMQ.Security.Audit.Writing;

/// <summary>Divides events into lines. No change is left out and none is cut, so a client cannot hide one among many or at the end of a long text.</summary>
internal static class EventLines
{
    /// <summary>The bytes of a line's changes. The longest rest of a line takes less than the other half of <see cref="LineWriter.MaxBytes"/>.</summary>
    private const int MaxChangesBytes = LineWriter.MaxBytes / 2;

    /// <summary>The bytes of a change without its texts.</summary>
    private const int ChangeOverhead = 64;

    /// <returns>One event for each line, with texts that the writer need not cut.</returns>
    public static List<AuditEvent> Of(IReadOnlyList<AuditEvent> events)
    {
        var lines = new List<AuditEvent>(events.Count);
        (AuditOrigin? Whole, AuditOrigin Short) origin = (null, AuditOrigin.Broker);
        foreach (var happened in events)
        {
            // The events of a request share their origin, so it is cut once.
            origin = happened.Origin == origin.Whole ? origin : (happened.Origin, happened.Origin.WithShortTexts());
            var head = happened with { Origin = origin.Short, Resource = ShortText.Of(happened.Resource), Error = ShortText.Of(happened.Error) };
            var changes = happened.Resource.Length > ShortText.MaxCharacters ? happened.Changes.Prepend(new AuditChange("resource", happened.Resource, happened.Resource)) : happened.Changes;
            var parts = Divide(changes.SelectMany(PiecesOf));
            lines.AddRange(parts.Select((part, i) => head with { Changes = part, Part = parts.Count > 1 ? (i + 1, parts.Count) : null }));
        }

        return lines;
    }

    private static List<List<AuditChange>> Divide(IEnumerable<AuditChange> changes)
    {
        List<List<AuditChange>> parts = [[]];
        var used = 0;
        foreach (var change in changes)
        {
            var bytes = ChangeOverhead + MaxBytesOf(change.Key) + MaxBytesOf(change.Old) + MaxBytesOf(change.New);
            if (used + bytes > MaxChangesBytes)
            {
                parts.Add([]);
                used = 0;
            }

            parts[^1].Add(change);
            used += bytes;
        }

        return parts;
    }

    private static IEnumerable<AuditChange> PiecesOf(AuditChange change)
    {
        var (key, old, now, continues) = (0, 0, 0, false);
        do
        {
            var before = NextPiece(change.Old, ref old);
            // For the long name of a resource, Old and New are the same string, so they share their pieces.
            (var after, now) = ReferenceEquals(change.Old, change.New) ? (before, old) : (NextPiece(change.New, ref now), now);
            yield return new AuditChange(NextPiece(change.Key, ref key)!, before, after) { Continues = continues };
            continues = true;
        }
        while (key < change.Key.Length || old < change.Old?.Length || now < change.New?.Length);
    }

    private static string? NextPiece(string? text, ref int position)
    {
        if (text is null)
        {
            return null;
        }

        var start = position;
        position = ShortText.EndOfPiece(text, start, ShortText.MaxCharacters);
        return text[start..position];
    }

    // JSON's longest escape has six bytes.
    private static int MaxBytesOf(string? text)
    {
        var bytes = 0;
        foreach (var c in text.AsSpan())
        {
            bytes += c is >= ' ' and <= '~' and not ('"' or '\\') ? 1 : 6;
        }

        return bytes;
    }
}
