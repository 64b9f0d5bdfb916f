namespace FlyMQ.Schemas;

/// <summary>A schema is not valid, or is past a limit. The message is for its author.</summary>
public sealed class SchemaException(string message, bool isTooLarge = false) : Exception(message)
{
    private const int MaxQuotedChars = 200;

    public bool IsTooLarge => isTooLarge;

    public static SchemaException TooLarge(string message) => new(message, isTooLarge: true);

    /// <summary>A piece of a schema for a message, in quotes and cut short.</summary>
    public static string Quote(string text) =>
        text.Length <= MaxQuotedChars
            ? $"'{text}'"
            : $"'{text[..(char.IsHighSurrogate(text[MaxQuotedChars - 1]) ? MaxQuotedChars - 1 : MaxQuotedChars)]}…'";
}
