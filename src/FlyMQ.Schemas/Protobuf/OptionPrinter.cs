namespace FlyMQ.Schemas.Protobuf;

/// <summary>Prints options, each on one line.</summary>
internal sealed class OptionPrinter(PrintedText printed, Budget budget)
{
    public static string Quoted(ReadOnlySpan<byte> bytes) => $"\"{ProtoWords.Escape(bytes, keepsLetters: true)}\"";

    public void Assignment(ProtoOption option)
    {
        printed
            .Add(string.Join('.', option.Path.Select(part => part.IsExtension ? $"({part.Name})" : part.Name)))
            .Add(" = ");
        Value(option.Value);
    }

    public void Value(OptionValue value)
    {
        budget.Spend();
        switch (value)
        {
            case OptionValue.Aggregate aggregate:
                List("{", aggregate.Fields, Member, "}");
                break;
            case OptionValue.Sequence list:
                List("[", list.Items, Value, "]");
                break;
            default:
                printed.Add(
                    value is OptionValue.Literal text ? Quoted(text.Bytes.Span) : ((OptionValue.Word)value).Text
                );
                break;
        }

        void Member(ProtoOption member)
        {
            printed.Add(member.Path[0].IsExtension ? $"[{member.Path[0].Name}]: " : $"{member.Path[0].Name}: ");
            Value(member.Value);
        }
    }

    public void List<T>(string open, IReadOnlyList<T> items, Action<T> print, string close)
    {
        printed.Add(open);
        foreach (var (index, item) in items.Index())
        {
            printed.Add(index > 0 ? ", " : "");
            print(item);
        }

        printed.Add(close);
    }
}
