using System.Text;
using CsCheck;
using FlyMQ.Base.Files;
using FlyMQ.Security.Audit;
using FlyMQ.Security.Audit.Reading;
using FlyMQ.Security.Audit.Writing;
using Microsoft.Extensions.Time.Testing;

namespace FlyMQ.Security.Tests.Audit;

/// <summary>Each test changes a trail of three files in one way, and expects that the verification names the place.</summary>
public sealed class TamperTests : IDisposable
{
    private readonly TrailFolder _folder = new();
    private readonly string[] _files;
    private readonly Dictionary<string, byte[]> _content;

    public TamperTests()
    {
        var time = new FakeTimeProvider(new DateTimeOffset(2026, 3, 1, 12, 0, 0, TimeSpan.Zero));
        _folder.Options = _folder.Options with { CheckpointLines = 4 };
        for (var day = 0; day < 3; day++)
        {
            using var writer = _folder.Writer(time);
            writer.Append(TrailFolder.Entries(time, Enumerable.Range(0, 7).Select(i => $"t{day}{i}")));
            writer.Sign();
            time.Advance(TimeSpan.FromDays(1));
        }

        _files = [.. TrailFiles.InOrder(OsFiles.Instance, _folder.Options.Folder)];
        _content = _files.ToDictionary(f => f, File.ReadAllBytes);
        Assert.Equal(3, _files.Length);
        Assert.Null(_folder.Verify().Problem);
    }

    public void Dispose() => _folder.Dispose();

    [Fact]
    public void Any_edit_of_a_byte_is_found_in_its_line()
    {
        Gen.Select(Gen.Int[0, 2], Gen.Int[0, int.MaxValue], Gen.Int[1, 255]).Sample((file, at, xor) =>
        {
            var bytes = (byte[])_content[_files[file]].Clone();
            at %= bytes.Length;
            bytes[at] ^= (byte)xor;
            ExpectProblem(file, bytes, 1 + _content[_files[file]].AsSpan(0, at).Count((byte)'\n'));
        }, threads: 1);
    }

    [Fact]
    public void Any_removed_or_inserted_byte_is_found_in_its_line()
    {
        Gen.Select(Gen.Int[0, 2], Gen.Int[0, int.MaxValue], Gen.Bool).Sample((file, at, insert) =>
        {
            var bytes = _content[_files[file]].ToList();
            at %= bytes.Count;
            if (insert)
            {
                // A line break after a line break, or before the end of a line, makes an empty line there.
                bytes.Insert(at, (byte)'x');
            }
            else
            {
                bytes.RemoveAt(at);
            }

            ExpectProblem(file, [.. bytes], 1 + _content[_files[file]].AsSpan(0, at).Count((byte)'\n'));
        }, threads: 1);
    }

    [Fact]
    public void Any_removed_line_is_named()
    {
        foreach (var (file, lines, i) in Places())
        {
            var seq = SeqOf(lines[i]);
            var isLast = file == 2 && i == lines.Count - 1;
            var problem = Verify(file, [.. lines.Where((_, at) => at != i)], isLast ? new ChainHead(seq, HashOf(lines[i])) : null).Problem;
            Assert.Contains($"ine {seq} was removed.", problem?.Text ?? "none", StringComparison.Ordinal);
        }
    }

    [Fact]
    public void Any_two_lines_that_changed_places_are_found()
    {
        foreach (var (file, lines, i) in Places().Where(p => p.Index > 0))
        {
            var swapped = lines.ToList();
            (swapped[i - 1], swapped[i]) = (swapped[i], swapped[i - 1]);
            Assert.Equal((_files[file], i), (Verify(file, swapped).Problem?.File, (int?)Verify(file, swapped).Problem?.Line));
        }
    }

    [Fact]
    public void Any_line_that_is_there_twice_is_found()
    {
        foreach (var (file, lines, i) in Places())
        {
            List<string> doubled = [.. lines.Take(i + 1), .. lines.Skip(i)];
            var problem = Verify(file, doubled).Problem;
            Assert.Equal((_files[file], i + 2), (problem?.File, (int?)problem?.Line));
        }
    }

    [Fact]
    public void A_new_chain_from_a_changed_line_on_does_not_fit_the_next_checkpoint()
    {
        var lines = _content.Values.Select(Lines).SelectMany(l => l).ToList();
        var changed = Rechain([.. lines.Select(l => l.Replace("Topic:t01", "Topic:xxx", StringComparison.Ordinal))]);
        Directory.GetFiles(_folder.Options.Folder, "audit*.log").ToList().ForEach(File.Delete);
        File.WriteAllText(_folder.Current, string.Concat(changed.Select(l => l + "\n")));
        Assert.Equal("The checkpoint in line 5 does not fit: lines between 1 and 5 were replaced.", _folder.Verify().Problem?.Text);
    }

    [Fact]
    public void A_cut_is_found_with_a_known_head_and_counted_as_unproven_without()
    {
        var lines = Lines(_content[_files[2]]);
        var whole = _folder.Verify();
        Assert.Equal(0, whole.Unproven);
        var lastCheckpoint = lines.FindLastIndex(l => l.Contains("audit.checkpoint", StringComparison.Ordinal));
        var cut = lines.Take(lastCheckpoint).ToList();
        var without = Verify(2, cut);
        Assert.Null(without.Problem);
        Assert.InRange(without.Unproven, 1, 4);
        Assert.Equal($"The end was cut: Line {whole.Last.Seq} was removed.", Verify(2, cut, whole.Last).Problem?.Text);
    }

    [Theory]
    [InlineData(1)]
    [InlineData(3)]
    public void Deleted_last_files_are_found_without_a_known_head(int files)
    {
        _files[^files..].ToList().ForEach(File.Delete);
        var problem = _folder.Verify().Problem;
        Assert.Equal(_folder.Current, problem?.File);
        Assert.StartsWith("The file is missing, and with it any lines after line ", problem?.Text, StringComparison.Ordinal);
    }

    [Fact]
    [Trait("long", "sizes")]
    public void An_edit_of_a_compressed_archive_is_found_unless_its_lines_are_the_same()
    {
        new TrailArchives(OsFiles.Instance, _folder.Options, TimeProvider.System).Compress();
        var archive = Directory.GetFiles(_folder.Options.Folder, "*.gz").Order(StringComparer.Ordinal).First();
        var original = File.ReadAllBytes(archive);
        var before = _folder.Lines();
        for (var at = 0; at < original.Length; at++)
        {
            var bytes = (byte[])original.Clone();
            bytes[at] ^= 0x10;
            File.WriteAllBytes(archive, bytes);
            Assert.True(_folder.Verify().Problem is not null || _folder.Lines().SequenceEqual(before), $"A change of byte {at} was not found.");
        }
    }

    private static List<string> Lines(byte[] content) => [.. Encoding.UTF8.GetString(content).Split('\n', StringSplitOptions.RemoveEmptyEntries)];

    private static long SeqOf(string line) => long.Parse(line.Split("\"seq\":")[1].Split(',')[0], System.Globalization.CultureInfo.InvariantCulture);

    private static string HashOf(string line) => line[^66..^2];

    // An intruder who can write the files can compute hashes, but has no key.
    private static List<string> Rechain(List<string> lines)
    {
        var previous = ChainHead.Start.Hash;
        for (var i = 0; i < lines.Count; i++)
        {
            var body = lines[i][..lines[i].IndexOf(",\"prev\":", StringComparison.Ordinal)] + $",\"prev\":\"{previous}\"";
            previous = Convert.ToHexStringLower(System.Security.Cryptography.SHA256.HashData(Encoding.UTF8.GetBytes(body)));
            lines[i] = $"{body},\"hash\":\"{previous}\"}}";
        }

        return lines;
    }

    private IEnumerable<(int File, List<string> Lines, int Index)> Places() =>
        Enumerable.Range(0, 3).SelectMany(file => Lines(_content[_files[file]]).Select((_, i) => (file, Lines(_content[_files[file]]), i)));

    private void ExpectProblem(int file, byte[] bytes, long line)
    {
        File.WriteAllBytes(_files[file], bytes);
        var problem = _folder.Verify().Problem;
        File.WriteAllBytes(_files[file], _content[_files[file]]);
        Assert.Equal((_files[file], line), (problem?.File, problem?.Line ?? 0));
    }

    private TrailVerification Verify(int file, List<string> lines, ChainHead? known = null)
    {
        File.WriteAllText(_files[file], string.Concat(lines.Select(l => l + "\n")));
        var result = _folder.Verify(known);
        File.WriteAllBytes(_files[file], _content[_files[file]]);
        return result;
    }
}
