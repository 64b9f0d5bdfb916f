using System.Globalization;
using System.Text;
using System.Text.Json;
using FlyMQ.Base.Text;

namespace FlyMQ.Hosting.Options;

/// <summary>A configuration file as text: comments and trailing commas are allowed.</summary>
public sealed class ConfigFile(string path, byte[] content)
{
    private byte[] _utf8 = [];

    public string Path => path;

    /// <summary>Adds every key's value to <paramref name="settings"/>, and what cannot be one to <paramref name="problems"/>.</summary>
    public void Read(List<OptionSetting> settings, List<ConfigProblem> problems)
    {
        try
        {
            _utf8 = WrittenText.AsUtf8(content);
        }
        catch (NoTextException error)
        {
            problems.Add(new ConfigProblem(path, null, "file", error.Fault));
            return;
        }

        new Reading(this, settings, problems).Run();
    }

    private string At(long offset)
    {
        var before = _utf8.AsSpan(0, (int)offset);
        var line = before.Count((byte)'\n') + 1;
        var column = Encoding.UTF8.GetCharCount(before[(before.LastIndexOf((byte)'\n') + 1)..]) + 1;
        return string.Create(CultureInfo.InvariantCulture, $"{path}:{line}:{column}");
    }

    private sealed class Reading(ConfigFile file, List<OptionSetting> settings, List<ConfigProblem> problems)
    {
        private readonly HashSet<string> _seen = new(StringComparer.Ordinal);

        public void Run()
        {
            if (OtherFormats.ProblemsOf(file.Path, Encoding.UTF8.GetString(file.Utf8)) is [_, ..] other)
            {
                problems.AddRange(other);
                return;
            }

            var reader = new Utf8JsonReader(
                file.Utf8, new JsonReaderOptions { CommentHandling = JsonCommentHandling.Skip, AllowTrailingCommas = true, MaxDepth = 16 });
            try
            {
                if (!reader.Read() || reader.TokenType != JsonTokenType.StartObject)
                {
                    problems.Add(new ConfigProblem(file.Path, null, file.At(0), "a configuration file is one JSON object of sections"));
                    return;
                }

                ReadObject(ref reader, "");
                reader.Read();
            }
            catch (InvalidOperationException)
            {
                // Half of a surrogate pair as an escape: only taking the text shows it.
                problems.Add(new ConfigProblem(file.Path, null, file.At(reader.TokenStartIndex), "not Unicode text; accepted: UTF-8"));
            }
            catch (JsonException error)
            {
                // The reader counts lines and bytes from 0.
                var at = string.Create(CultureInfo.InvariantCulture, $"{file.Path}:{error.LineNumber + 1}:{error.BytePositionInLine + 1}");
                problems.Add(new ConfigProblem(file.Path, null, at, $"not JSON: {CauseOf(error)}"));
            }
        }

        private static string CauseOf(JsonException error)
        {
            var cause = error.Message.Contains("isFinalBlock", StringComparison.Ordinal) ? "The file has only comments." : Protocol.JsonMistakes.Explain(error);
            return char.ToLowerInvariant(cause[0]) + cause[1..];
        }

        private void ReadObject(ref Utf8JsonReader reader, string section)
        {
            while (reader.Read() && reader.TokenType == JsonTokenType.PropertyName)
            {
                var at = file.At(reader.TokenStartIndex);
                var name = section.Length == 0 ? reader.GetString()! : $"{section}.{reader.GetString()}";
                reader.Read();
                if (!_seen.Add(name))
                {
                    problems.Add(new ConfigProblem(name, null, at, "is in the file twice; accepted: once"));
                    reader.Skip();
                }
                else if (name == "$schema" || (reader.TokenType == JsonTokenType.Null && (OptionKeys.Find(name) is not null || OptionKeys.IsSection(name))))
                {
                    // The first is for editors, and null is the default.
                    reader.Skip();
                }
                else if (OptionKeys.Find(name) is { } key)
                {
                    ReadValue(ref reader, key, at);
                }
                else if (!OptionKeys.IsSection(name))
                {
                    problems.Add(reader.TokenType == JsonTokenType.StartObject && section.Length == 0
                        ? new ConfigProblem(name, null, at, $"unknown section; the nearest known one is {OptionKeys.NearestSection(name)}")
                        : ConfigProblem.Unknown(name, TextOf(ref reader), at));
                    reader.Skip();
                }
                else if (reader.TokenType == JsonTokenType.StartObject)
                {
                    ReadObject(ref reader, name);
                }
                else
                {
                    problems.Add(new ConfigProblem(name, TextOf(ref reader), at, "is a section; accepted: an object of its keys"));
                    reader.Skip();
                }
            }
        }

        private void ReadValue(ref Utf8JsonReader reader, OptionKey key, string at)
        {
            var text = (reader.TokenType, key.Form) switch
            {
                // A string is read like a flag's value, so it can have a unit.
                (JsonTokenType.String, _) or (JsonTokenType.Number, OptionForm.Number) or (JsonTokenType.True or JsonTokenType.False, OptionForm.Boolean) => TextOf(ref reader),
                (JsonTokenType.StartObject, OptionForm.Map) => Entries(ref reader, key, at),
                (JsonTokenType.StartArray, not OptionForm.Map) when key.Separator is { } separator => string.Join(separator, Items(ref reader, key, at)),
                _ => null,
            };

            if (text is not null)
            {
                settings.Add(new OptionSetting(key, text, at));
                return;
            }

            var kind = key.Form switch
            {
                OptionForm.Number => "a JSON number",
                OptionForm.Boolean => "a JSON true or false",
                OptionForm.Map => "a JSON object of texts",
                OptionForm.Numbers => "a JSON array of numbers",
                _ => "a JSON string",
            };
            problems.Add(new ConfigProblem(key.Name, key.Shown(TextOf(ref reader)), at, $"must be {kind}; accepted: {key.Accepted}"));
            reader.Skip();
        }

        private string Entries(ref Utf8JsonReader reader, OptionKey key, string at)
        {
            var entries = new List<string>();
            while (reader.Read() && reader.TokenType == JsonTokenType.PropertyName)
            {
                var name = reader.GetString()!;
                reader.Read();
                var value = reader.TokenType == JsonTokenType.StartArray && key.Separator is { } separator ? string.Join(separator, Items(ref reader, key, at)) : Item(ref reader, key, at);
                if (value is not null)
                {
                    entries.Add(key.Entry(name, value));
                }
            }

            return string.Join(',', entries);
        }

        private List<string> Items(ref Utf8JsonReader reader, OptionKey key, string at)
        {
            var items = new List<string>();
            while (reader.Read() && reader.TokenType != JsonTokenType.EndArray)
            {
                if (Item(ref reader, key, at) is { } item)
                {
                    items.Add(item);
                }
            }

            return items;
        }

        /// <summary>Null for a JSON null, and for what is no single value.</summary>
        private string? Item(ref Utf8JsonReader reader, OptionKey key, string at)
        {
            if (reader.TokenType is not (JsonTokenType.StartObject or JsonTokenType.StartArray))
            {
                return reader.TokenType == JsonTokenType.Null ? null : TextOf(ref reader);
            }

            problems.Add(new ConfigProblem(key.Name, null, at, $"has {TextOf(ref reader)} in place of a single value; accepted: {key.Accepted}"));
            reader.Skip();
            return null;
        }

        private static string TextOf(ref Utf8JsonReader reader) => reader.TokenType switch
        {
            JsonTokenType.String => reader.GetString()!,
            JsonTokenType.StartObject => "{…}",
            JsonTokenType.StartArray => "[…]",
            _ => Encoding.UTF8.GetString(reader.ValueSpan),
        };
    }

    private ReadOnlySpan<byte> Utf8 => _utf8;
}
