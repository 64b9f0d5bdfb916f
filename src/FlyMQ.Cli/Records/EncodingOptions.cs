using System.CommandLine;
using FlyMQ.Cli.Connections;
using FlyMQ.Cli.Parsing;

namespace FlyMQ.Cli.Records;

/// <summary>The options of <c>produce</c> that have the broker encode JSON with a schema of its registry.</summary>
internal static class EncodingOptions
{
    private static readonly Option<bool> Encode = Inputs.Flag(
        "--encode",
        "Values are JSON, and are encoded with the schema of the subject TOPIC-value."
    );
    private static readonly OfPart Value = new("value"),
        Key = new("key");
    private static readonly Option<bool> InHeader = Inputs.Flag(
        "--schema-in-header",
        "A header names the schema. Else its id stands in front of the key or value."
    );
    private static readonly Option<bool> IgnoreRules = Inputs.Flag(
        "--ignore-rules",
        "Encodes with a schema that has rules for writing. They are not run, so nothing is masked or encrypted."
    );

    public static IEnumerable<Option> All => [Encode, .. Value.All, .. Key.All, InHeader, IgnoreRules];

    /// <summary>Adds the schemas to a path. Null if nothing is encoded.</summary>
    /// <exception cref="IOException">An option could have no effect.</exception>
    public static ApiPath? AddTo(ApiPath path, Invocation run)
    {
        var usual = run.Get(Encode) ? $"{run.Get(Names.Topic)}-value" : null;
        var asked = Key.AddTo(Value.AddTo(path, run, usual), run, usualSubject: null);
        if (asked != path)
        {
            return asked.With("schema_in_header", run.Get(InHeader)).With("ignore_rules", run.Get(IgnoreRules));
        }

        return Array.Find([InHeader, IgnoreRules], flag => run.Get(flag)) is { } idle
            ? throw new IOException($"{idle.Name} needs --encode, --value-subject or --key-subject.")
            : null;
    }

    public static bool EncodesValues(Invocation run) => Value.HasSubject(run) || run.Get(Encode);

    /// <summary>The notes for what the options leave as it is.</summary>
    public static EncodingNotes NotesOf(Invocation run, TopicSubjects subjects, Action<string> tell) =>
        new(Key.HasSubject(run) ? null : subjects.OfKeys, EncodesValues(run) ? null : subjects.OfValues, tell);

    private sealed class OfPart(string part)
    {
        private readonly Option<string?> _subject = Inputs.Text(
            $"--{part}-subject",
            "subject",
            $"Each {part} is JSON, and is encoded with the schema of this subject."
        );
        private readonly Option<long?> _version = Inputs.Number(
            $"--{part}-version",
            "The version of that subject. Else the latest.",
            1
        );
        private readonly Option<string?> _message = Inputs.Text(
            $"--{part}-message",
            "name",
            "The message in that schema of Protobuf. Else the first."
        );

        public Option[] All => [_subject, _version, _message];

        public bool HasSubject(Invocation run) => run.Get(_subject) is not null;

        public ApiPath AddTo(ApiPath path, Invocation run, string? usualSubject)
        {
            var chosen = path.With($"{part}_version", run.Get(_version)).With($"{part}_message", run.Get(_message));
            return (run.Get(_subject) ?? usualSubject) switch
            {
                "" => throw new IOException($"{_subject.Name} is empty. Give it a name, or leave it out."),
                null when chosen != path => throw new IOException(
                    $"{_version.Name} and {_message.Name} need {_subject.Name}."
                ),
                var subject => chosen.With($"{part}_subject", subject),
            };
        }
    }
}
