using System.Text.Json;

namespace FlyMQ.Protocol;

/// <summary>
/// Says what is wrong with JSON that a person has written. The framework's messages name its types and options, and may
/// quote secrets.
/// </summary>
public static class JsonMistakes
{
    private const string NeedsQuotes = "A text needs double quotes.",
        EndsEarly = "It ends too early: a quote or a bracket is not closed.",
        NoUnicode = "A text is not Unicode.";

    /// <summary>A part of the framework's message, and the sentence for it. The first that fits counts.</summary>
    private static readonly (string Part, string Sentence)[] Sentences =
    [
        // This message quotes the rest of the text, which may contain any of the other parts.
        ("invalid JSON literal", NeedsQuotes),
        ("does not contain any JSON tokens", "It is empty."),
        ("reached end of data", EndsEarly),
        ("depth to be zero", EndsEarly),
        ("maximum configured depth", "It is nested too deeply."),
        ("trailing comma", "A comma stands before a closing bracket."),
        ("'0xE2' is", "It has a typographic character, such as “ in place of \"."),
        ("'0xC2' is", "It has a character that is not ASCII, such as a non-breaking space."),
        ("'/' is", "It has a comment or a stray slash."),
        ("start of a property name", "A field's name needs double quotes."),
        ("''' is an invalid start of a value", NeedsQuotes),
        ("start of a value", "A value is missing, or a text lacks its double quotes."),
        ("after a property name", "A colon is missing after a field's name."),
        ("after a single JSON value", "More follows after its end."),
        ("after a value", "A comma or a closing bracket is missing."),
        ("without a matching open", "A closing bracket does not fit the opening one."),
        ("escap", "A text has a line break or a wrong escape. Write \\n for a line break, and \\\\ for a backslash."),
        ("surrogate", NoUnicode),
        ("UTF-", NoUnicode),
        (" number", "A number is not written as JSON has it."),
        ("leading zero", "A number begins with a zero."),
    ];

    /// <param name="error">What the framework's reader or one of its elements has thrown.</param>
    /// <returns>A sentence without the place.</returns>
    public static string Explain(Exception error)
    {
        var quoted = error.Message.Split('\'');
        if (error.Message.StartsWith("Duplicate property", StringComparison.Ordinal))
        {
            return quoted is [_, var name, _] ? $"The field {name} is there twice." : "A field is there twice.";
        }

        if (
            error is InvalidOperationException
            && quoted is [_, var wanted, ", but the target element has type ", var found, _]
        )
        {
            return $"It has {NameOf(found)} where {NameOf(wanted)} belongs.";
        }

        return Array.Find(Sentences, one => error.Message.Contains(one.Part, StringComparison.Ordinal)).Sentence
            ?? "A part of it cannot be read.";
    }

    private static string NameOf(string kind) =>
        kind switch
        {
            nameof(JsonValueKind.Object) => "an object",
            nameof(JsonValueKind.Array) => "a list",
            nameof(JsonValueKind.String) => "a text",
            nameof(JsonValueKind.Number) => "a number",
            nameof(JsonValueKind.Null) => "null",
            _ => "true or false",
        };
}
