using System.Globalization;
using System.Text.Json;
using FlyMQ.Base.Files;

namespace FlyMQ.Security.Audit.Reading;

/// <summary>Reads a whole trail and looks for lines that were changed, removed, inserted, reordered or cut. Needs the same memory for any trail.</summary>
public sealed class TrailVerifier
{
    /// <summary>The detail of a trail's first line that names the last line of a data folder that was replaced.</summary>
    internal const string LostThrough = "lost_through";

    private readonly CheckpointKey _key;
    private readonly ChainHead? _known;
    private TrailProblem? _problem;
    private ChainHead? _previous;
    private bool _knownSeen;
    private long _first;
    private long _lines;
    private long _lineInFile;
    private long _proven;
    private long _deletedThrough;
    private long _lostThrough;
    private int _repairs;

    private TrailVerifier(CheckpointKey key, ChainHead? known)
    {
        _key = key;
        _known = known;
    }

    /// <param name="files">The file system.</param>
    /// <param name="folder">The trail's folder.</param>
    /// <param name="key">The public key of the checkpoints.</param>
    /// <param name="known">A line that the trail must contain, from a broker or from an earlier verification. Null when none is known.</param>
    /// <exception cref="IOException">A file cannot be read.</exception>
    public static TrailVerification Verify(IFiles files, string folder, CheckpointKey key, ChainHead? known = null)
    {
        using var trail = TrailSnapshot.Take(files, folder);
        var verifier = new TrailVerifier(key, known);
        foreach (var path in trail.Paths)
        {
            using var lines = trail.Open(path);
            if (lines is not null)
            {
                verifier.Read(lines, path);
            }
        }

        return verifier.Result(trail.Paths, Path.Combine(folder, TrailNames.Current), trail.HasCurrent);
    }

    private void Read(TrailLines lines, string path)
    {
        _lineInFile = 0;
        try
        {
            while (lines.MoveNext())
            {
                _lines++;
                _lineInFile++;
                if (Check(lines.Line, lines.IsWhole) is { } problem)
                {
                    _problem ??= new TrailProblem(path, _lineInFile, problem) { IsUnfinished = !lines.IsWhole };
                }
            }
        }
        catch (InvalidDataException)
        {
            _problem ??= new TrailProblem(path, _lineInFile + 1, "The archive is damaged from here on.");
        }
    }

    private string? Check(ReadOnlyMemory<byte> line, bool isWhole)
    {
        if (!ChainSeal.TryRead(line.Span, out var seal))
        {
            return isWhole ? "The line was changed or inserted: it does not end like a line of the trail." : "The line is cut.";
        }

        var problem = !isWhole ? "The line break at the end of the line was removed."
            : !seal.IsIntact ? $"Line {seal.Seq} was changed: its hash is another one."
            : Follows(seal);
        _first = _first == 0 ? seal.Seq : _first;
        _previous = seal.Head;
        _knownSeen |= _known == _previous;
        return problem ?? (seal.IsIntact ? CheckOwnEvent(line, seal) : null);
    }

    private string? Follows(ChainSeal seal) => _previous switch
    {
        null => null,
        { } p when seal.Seq > p.Seq + 1 => Missing(p.Seq + 1, seal.Seq - 1) + $" Line {seal.Seq} follows line {p.Seq}.",
        { } p when seal.Seq <= p.Seq => $"Line {seal.Seq} was inserted or moved here, after line {p.Seq}.",
        { } p when !IsHash(seal.Previous, p.Hash) => $"Line {seal.Seq} was inserted, or line {p.Seq} before it was replaced.",
        _ => null,
    };

    private static bool IsHash(ReadOnlySpan<byte> digits, string hash) => System.Text.Ascii.Equals(digits, hash);

    private static string Missing(long from, long to) => from == to ? $"Line {from} was removed." : $"Lines {from} to {to} were removed.";

    /// <summary>Looks into the lines that the trail has written about itself.</summary>
    private string? CheckOwnEvent(ReadOnlyMemory<byte> line, ChainSeal seal)
    {
        if (line.Span.IndexOf("\"type\":\"audit."u8) < 0)
        {
            return null;
        }

        try
        {
            return ReadOwnEvent(line, seal);
        }
        catch (Exception e) when (e is JsonException or KeyNotFoundException or InvalidOperationException or FormatException or OverflowException)
        {
            // Its hash is right, but the trail has not written it.
            return $"Line {seal.Seq} was inserted: it is not as the trail writes lines about itself.";
        }
    }

    private string? ReadOwnEvent(ReadOnlyMemory<byte> line, ChainSeal seal)
    {
        using var json = JsonDocument.Parse(line);
        var root = json.RootElement;
        var details = root.GetProperty("details");
        switch (root.GetProperty("type").GetString())
        {
            case "audit.repair":
                _repairs++;
                if (_lines == 1 && details.TryGetProperty(LostThrough, out var lost))
                {
                    _lostThrough = long.Parse(lost.GetString()!, CultureInfo.InvariantCulture);
                }

                return null;
            case "audit.retention":
                _deletedThrough = Math.Max(_deletedThrough, long.Parse(details.GetProperty("deleted_through").GetString()!, CultureInfo.InvariantCulture));
                return null;
            case "audit.checkpoint":
                return CheckSignature(root, details, seal);
            default:
                return null;
        }
    }

    private string? CheckSignature(JsonElement root, JsonElement details, ChainSeal seal)
    {
        var signer = details.GetProperty("key").GetString()!;
        if (signer != _key.Id)
        {
            return $"The checkpoint in line {seal.Seq} is signed with the key {signer}, not with {_key.Id}.";
        }

        var before = new ChainHead(seal.Seq - 1, System.Text.Encoding.ASCII.GetString(seal.Previous));
        if (!_key.HasSigned(Checkpoint.SignedText(root.GetProperty("node_id").GetInt32(), root.GetProperty("timestamp").GetString()!, before), details.GetProperty("signature").GetString()!))
        {
            return $"The checkpoint in line {seal.Seq} does not fit: lines between {_proven + 1} and {seal.Seq} were replaced.";
        }

        _proven = seal.Seq;
        return null;
    }

    private TrailVerification Result(IReadOnlyList<string> paths, string current, bool hasCurrent)
    {
        var last = _previous ?? ChainHead.Start;
        if (_first > Math.Max(_deletedThrough, _lostThrough) + 1)
        {
            // The earliest place of all, though only the whole trail can tell.
            _problem = new TrailProblem(paths[0], 1, Missing(_deletedThrough + 1, _first - 1) + " Retention has not deleted them.");
        }
        else if (_known?.Seq <= _lostThrough && _lostThrough > 0)
        {
            _problem = new TrailProblem(paths[0], 1, $"Line {_known.Value.Seq} is gone: the node has got a new data folder since.");
        }
        else if (_known is { Seq: > 0 } known && !_knownSeen && known.Seq >= _first)
        {
            _problem ??= new TrailProblem(
                paths.Count > 0 ? paths[^1] : current, _lineInFile,
                known.Seq > last.Seq ? $"The end was cut: {Missing(last.Seq + 1, known.Seq)}" : $"Line {known.Seq} is not the one that is known: it was replaced, and all lines after it.");
        }

        if (!hasCurrent)
        {
            // A broker that archives the file is without one for a moment.
            _problem ??= new TrailProblem(current, 1, $"The file is missing, and with it any lines after line {last.Seq}.") { IsUnfinished = true };
        }

        return new TrailVerification
        {
            Problem = _problem,
            Files = paths.Count,
            Lines = _lines,
            FirstSeq = _first,
            Last = last,
            Unproven = last.Seq - Math.Max(_proven, _knownSeen ? _known!.Value.Seq : 0),
            Repairs = _repairs,
            LostThrough = _lostThrough,
        };
    }
}
