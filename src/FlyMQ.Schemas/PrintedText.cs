using System.Text;

namespace FlyMQ.Schemas;

/// <summary>The text of a schema while it is printed. Qualified names and indents can make it far longer than its source.</summary>
public sealed class PrintedText
{
    private readonly StringBuilder _text = new();

    /// <exception cref="SchemaException">The text is too long.</exception>
    public PrintedText Add(string piece)
    {
        SchemaLimits.RequireBytes((long)_text.Length + piece.Length);
        _text.Append(piece);
        return this;
    }

    /// <exception cref="SchemaException">The text is too long.</exception>
    public string Finish()
    {
        var text = _text.ToString();
        SchemaLimits.RequireBytes(Encoding.UTF8.GetByteCount(text));
        return text;
    }
}
