using System.Globalization;
using FlyMQ.Base.ProtobufWire;
using FlyMQ.Protocol;

namespace FlyMQ.Schemas.Protobuf;

/// <summary>
/// Gives options one form, whether they came as text or in a descriptor. It encodes what is written, and decodes that
/// again. An option that nothing defines stays as it was written.
/// </summary>
/// <param name="names">Those of the schema and its imports.</param>
/// <param name="standard">See <see cref="BuiltInImports.Standard"/>.</param>
internal sealed class OptionCodec(ProtoNames names, ProtoNames standard, Budget budget)
{
    private const string Features = "features";

    /// <summary>The first option whose value is not of its type, or that no text can spell; null if there is none.</summary>
    public string? Flaw { get; private set; }

    /// <param name="kind">The message of descriptor.proto that they are, such as <c>FieldOptions</c>.</param>
    /// <param name="scope">Where the names of extensions are looked up.</param>
    public void Settle(ProtoOptions options, string kind, ProtoSymbol scope)
    {
        if (options.Written.Count == 0 && options.Encoded.IsEmpty)
        {
            return;
        }

        var type = (ProtoMessage)standard.Root.Child("google")!.Child("protobuf")!.Child(kind)!.Definition!;
        var (wire, written, undefined) = (new ProtobufWriter(), options.Written.ToList(), new List<ProtoOption>());
        foreach (var field in WireField.AllOf(options.Encoded, budget))
        {
            if (field is { Number: UninterpretedOptions.Number, Type: WireType.Length })
            {
                written.Add(UninterpretedOptions.Read(field.Bytes, budget));
            }
            else
            {
                field.WriteTo(wire);
            }
        }

        foreach (var option in written)
        {
            var one = new ProtobufWriter();
            if (Encode(one, type, option, step: 0, scope, depth: 1))
            {
                wire.Raw(one.Written.Span);
                continue;
            }

            // It is printed at each range of "extensions", and its size may be that of the whole text.
            budget.Spend(16);
            undefined.Add(option);
            Flaw ??= FieldOf(type, option.Path[0], scope) is null
                ? null
                : $"The option {SchemaException.Quote(option.Path[0].Name)} has a value that does not fit its type.";
        }

        var decoded = Decode(wire.Written, type, scope, depth: 1);
        var ordered = new ProtobufWriter();
        decoded.ForEach(option => Encode(ordered, type, option, step: 0, scope, depth: 1));
        (options.Encoded, options.Written) = (ordered.Written, [.. decoded.SelectMany(AsStatements), .. undefined]);
        options.Undefined = undefined;
    }

    /// <summary>A declaration cannot have a list as an option's value, and features are usually written one by one.</summary>
    private static IEnumerable<ProtoOption> AsStatements(ProtoOption option) =>
        option switch
        {
            { Value: OptionValue.Sequence list } => list.Items.Select(item => option with { Value = item }),
            { Path: [(Features, false)], Value: OptionValue.Aggregate features } => features.Fields.SelectMany(
                feature => AsStatements(feature with { Path = [.. option.Path, .. feature.Path] })
            ),
            _ => [option],
        };

    private ProtoField? FieldOf(ProtoMessage type, OptionName name, ProtoSymbol scope) =>
        !name.IsExtension
            // The text format calls a group by its message.
            ? type.FieldsByName.GetValueOrDefault(name.Name)
                ?? (
                    type.FieldsByName.GetValueOrDefault(name.Name.ToLowerInvariant()) is { Kind: ProtoKind.Group } group
                        ? group
                        : null
                )
        : Find(name.Name, scope)?.Definition is ProtoField { Symbol: { } symbol } named
        && ExtensionOf(type, named.Number) is { } extension
        && extension.Symbol!.FullName == symbol.FullName
            ? extension
        : null;

    private ProtoSymbol? Find(string extension, ProtoSymbol scope) =>
        scope.Find(extension, isType: false, budget) ?? standard.Root.Find(extension, isType: false, budget);

    private ProtoField? ExtensionOf(ProtoMessage type, int number) =>
        names.Extensions.GetValueOrDefault((type.Symbol.FullName, number))
        ?? standard.Extensions.GetValueOrDefault((type.Symbol.FullName, number));

    private void Lose(ProtoMessage type, int number) =>
        Flaw ??= FormattableString.Invariant(
            $"An option sets field {number} of {SchemaException.Quote(type.Symbol.FullName)}, which no import defines with that type. Import its file through a reference."
        );

    /// <param name="step">The part of the option's name that is a field of <paramref name="type"/>.</param>
    private bool Encode(
        ProtobufWriter wire,
        ProtoMessage type,
        ProtoOption option,
        int step,
        ProtoSymbol scope,
        int depth
    )
    {
        SchemaLimits.RequireDepth(depth);
        budget.Spend(4);
        if (FieldOf(type, option.Path[step], scope) is not { } field)
        {
            return false;
        }

        if (step < option.Path.Count - 1)
        {
            return AsMessage(inner => Encode(inner, field.Message!, option, step + 1, scope, depth + 1));
        }

        var values =
            option.Value is OptionValue.Sequence list && field.Label == ProtoLabel.Repeated
                ? list.Items
                : [option.Value];
        return values.All(value =>
            value is OptionValue.Aggregate aggregate
                ? AsMessage(inner =>
                    aggregate.Fields.All(member => Encode(inner, field.Message!, member, step: 0, scope, depth + 1))
                )
                : ScalarOf(field, value) is { } scalar && Add(scalar)
        );

        bool AsMessage(Func<ProtobufWriter, bool> encode) =>
            field.Message is not null
            && new ProtobufWriter() is var inner
            && encode(inner)
            && Add(
                new WireField(field.Number, field.IsDelimited ? WireType.StartGroup : WireType.Length, 0, inner.Written)
            );

        bool Add(WireField encoded)
        {
            budget.Spend(2 + (encoded.Bytes.Length / 32));
            encoded.WriteTo(wire);
            return true;
        }
    }

    private static WireField? ScalarOf(ProtoField field, OptionValue value) =>
        value switch
        {
            OptionValue.Literal text when field.Kind is ProtoKind.String or ProtoKind.Bytes => new(
                field.Number,
                WireType.Length,
                0,
                text.Bytes
            ),
            OptionValue.Word word when BitsOf(field, word.Text) is { } bits => new(
                field.Number,
                WireField.TypeOf(field.Kind),
                bits,
                default
            ),
            _ => null,
        };

    private static ulong? BitsOf(ProtoField field, string word) =>
        unchecked(
            field.Kind switch
            {
                ProtoKind.String or ProtoKind.Bytes or ProtoKind.Message or ProtoKind.Group => null,
                ProtoKind.Bool => word is "true" or "True" or "t" or "1" ? 1UL
                : word is "false" or "False" or "f" or "0" ? 0UL
                : null,
                ProtoKind.Double => ProtoWords.RealOf(word) is { } real ? BitConverter.DoubleToUInt64Bits(real) : null,
                ProtoKind.Float => ProtoWords.RealOf(word) is { } real
                    ? BitConverter.SingleToUInt32Bits((float)real)
                    : null,
                ProtoKind.Enum
                    when ((ProtoEnum)field.Type!.Definition!).ValuesByName.TryGetValue(word, out var named) => (ulong)
                    named.Number,
                ProtoKind.SInt32 or ProtoKind.SInt64 => ProtoWords.IntegerOf(word, field.Kind) is { } signed
                    ? (ulong)((signed << 1) ^ (signed >> 127))
                    : null,
                _ => (ulong?)ProtoWords.IntegerOf(word, field.Kind),
            }
        );

    /// <summary>One option for each field, in the order of their numbers. A field that nothing defines is a flaw.</summary>
    private List<ProtoOption> Decode(ReadOnlyMemory<byte> bytes, ProtoMessage type, ProtoSymbol scope, int depth)
    {
        SchemaLimits.RequireDepth(depth);
        List<ProtoOption> options = [];
        foreach (
            var same in WireField
                .AllOf(bytes, budget)
                .OrderBy(wire => wire.Number)
                .GroupBy(wire => wire.Number, SeededComparer<int>.Instance)
        )
        {
            if ((type.FieldsByNumber.GetValueOrDefault(same.Key) ?? ExtensionOf(type, same.Key)) is not { } field)
            {
                Lose(type, same.Key);
                continue;
            }

            var expected = field.IsDelimited ? WireType.StartGroup : WireField.TypeOf(field.Kind);
            var values = same.SelectMany(wire => wire.Unpacked(expected, budget)).ToList();
            if (values.RemoveAll(wire => wire.Type != expected) > 0)
            {
                Lose(type, same.Key);
            }

            if (values.Count > 0)
            {
                options.Add(
                    new ProtoOption(
                        [NameOf(field, scope)],
                        field.Label == ProtoLabel.Repeated
                            ? new OptionValue.Sequence([.. values.Select(value => ValueOf(field, value, scope, depth))])
                            : ValueOf(field, field.Message is null ? values[^1] : Merged(values), scope, depth)
                    )
                );
            }
        }

        return options;
    }

    private WireField Merged(List<WireField> parts)
    {
        var whole = new ProtobufWriter();
        parts.ForEach(part => whole.Raw(part.Bytes.Span));
        budget.Spend(whole.Written.Length / 32);
        return parts[0] with { Bytes = whole.Written };
    }

    private OptionName NameOf(ProtoField field, ProtoSymbol scope) =>
        field.Symbol is not { } extension ? new(field.Name, IsExtension: false)
        : Find(extension.FullName, scope) == extension ? new(extension.FullName, IsExtension: true)
        : new($".{extension.FullName}", IsExtension: true);

    private OptionValue ValueOf(ProtoField field, WireField wire, ProtoSymbol scope, int depth)
    {
        budget.Spend(4);
        return field.Message is { } message ? new OptionValue.Aggregate(Decode(wire.Bytes, message, scope, depth + 1))
            : wire.Type == WireType.Length ? new OptionValue.Literal(wire.Bytes)
            : new OptionValue.Word(WordOf(field, wire.Bits));
    }

    private static string WordOf(ProtoField field, ulong bits) =>
        unchecked(
            field.Kind switch
            {
                ProtoKind.Bool => bits == 0 ? "false" : "true",
                ProtoKind.Double => ProtoWords.WordOf(BitConverter.UInt64BitsToDouble(bits), field.Kind),
                ProtoKind.Float => ProtoWords.WordOf(BitConverter.UInt32BitsToSingle((uint)bits), field.Kind),
                ProtoKind.Enum
                    when ((ProtoEnum)field.Type!.Definition!).ValuesByNumber.TryGetValue((int)bits, out var named) =>
                    named.Name,
                _ => (
                    field.Kind switch
                    {
                        ProtoKind.UInt64 or ProtoKind.Fixed64 => (Int128)bits,
                        ProtoKind.UInt32 or ProtoKind.Fixed32 => (uint)bits,
                        ProtoKind.Int64 or ProtoKind.SFixed64 => (long)bits,
                        ProtoKind.SInt64 => (long)(bits >> 1) ^ -(long)(bits & 1),
                        ProtoKind.SInt32 => (int)((uint)bits >> 1) ^ -(int)(bits & 1),
                        _ => (int)bits,
                    }
                ).ToString(CultureInfo.InvariantCulture),
            }
        );
}
