using System.Globalization;
using FlyMQ.Base.ProtobufWire;

namespace FlyMQ.Schemas.Protobuf;

/// <summary>An option that nothing defines has no number. So a descriptor has it by its name, as an <c>UninterpretedOption</c>.</summary>
internal static class UninterpretedOptions
{
    /// <summary>Their field in each message of options.</summary>
    public const int Number = 999;

    private const int Name = 2,
        Identifier = 3,
        Positive = 4,
        Negative = 5,
        Real = 6,
        Literal = 7,
        Aggregate = 8;

    /// <summary>A list becomes one option for each item.</summary>
    public static void Write(ProtobufWriter wire, ProtoOption option)
    {
        if (option.Value is OptionValue.Sequence list)
        {
            list.Items.ToList().ForEach(item => Write(wire, option with { Value = item }));
            return;
        }

        var start = wire.Open(Number);
        wire.Messages(Name, option.Path, (inner, part) =>
        {
            inner.Text(1, part.Name);
            inner.Number(2, part.IsExtension ? 1 : 0);
        });
        switch (option.Value)
        {
            case OptionValue.Literal text:
                wire.Bytes(Literal, text.Bytes.Span);
                break;
            case OptionValue.Word word
                when ProtoWords.IntegerOf(word.Text) is { } whole && whole >= long.MinValue && whole <= ulong.MaxValue:
                wire.Number(whole < 0 ? Negative : Positive, unchecked((long)whole));
                break;
            case OptionValue.Word word
                when !char.IsAsciiLetter(word.Text[0]) && ProtoWords.RealOf(word.Text) is { } real:
                wire.Fixed(Real, real);
                break;
            case OptionValue.Word word:
                wire.Text(Identifier, word.Text);
                break;
            default:
                var printed = new PrintedText();
                new OptionPrinter(printed, Budget.ToParse()).Value(option.Value);
                wire.Text(Aggregate, printed.Finish()[1..^1]);
                break;
        }

        wire.Close(start);
    }

    /// <summary>It passes the parser of texts, so that it can be printed.</summary>
    public static ProtoOption Read(ReadOnlyMemory<byte> bytes, Budget budget)
    {
        var fields = WireField.AllOf(bytes, budget).ToLookup(field => field.Number == Name);
        var path = fields[true].Select(part => PartOf([.. WireField.AllOf(part.Bytes, budget)]));
        var tokens = new ProtoTokens(
            budget.Spend($"{string.Join('.', path)} = {ValueOf(fields[false].LastOrDefault())}"),
            budget
        );
        var option = new OptionParser(tokens).Assignment();
        return tokens.AtEnd ? option : throw tokens.Unexpected("the end of an uninterpreted option");
    }

    private static string PartOf(List<WireField> part) =>
        part.FindLast(field => field.Number == 1).Text is var name
        && part.FindLast(field => field.Number == 2).Bits != 0
            ? $"({name})"
            : name;

    private static string ValueOf(WireField value) =>
        value.Number switch
        {
            Positive => value.Bits.ToString(CultureInfo.InvariantCulture),
            Negative => unchecked((long)value.Bits).ToString(CultureInfo.InvariantCulture),
            Real => ProtoWords.WordOf(BitConverter.UInt64BitsToDouble(value.Bits), ProtoKind.Double),
            Literal => OptionPrinter.Quoted(value.Bytes.Span),
            Aggregate => $"{{{value.Text}\n}}",
            _ => value.Text,
        };
}
