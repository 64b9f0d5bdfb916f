using static FlyMQ.Schemas.SchemaException;

namespace FlyMQ.Schemas.Protobuf;

/// <summary>Finds what the names in a schema and its imports mean, and has <see cref="ProtoRules"/> check each declaration.</summary>
/// <param name="names">Gains those of the files.</param>
/// <param name="standard">See <see cref="BuiltInImports.Standard"/>.</param>
internal sealed class ProtoLinker(ProtoNames names, ProtoNames standard, Budget budget)
{
    /// <summary>Links files that may use each other's types. One that is linked already only lends its names.</summary>
    /// <returns>See <see cref="ParsedSchema.Flaw"/>. Only the first file's options are looked at.</returns>
    public string? Link(IReadOnlyList<ProtoFile> all)
    {
        List<ProtoFile> files = [];
        foreach (var file in all)
        {
            var parts = file.Package.Length == 0 ? [] : SchemaLimits.RequireName(file.Package).Split('.');
            SchemaLimits.RequireDepth(parts.Length);
            var package = parts.Aggregate(names.Root, (outer, part) =>
                outer.Add(ProtoRules.RequireIdentifier(part), definition: null, budget)
            );
            if (file.Symbol is { } linked)
            {
                package.Adopt(linked);
                continue;
            }

            file.Symbol = package;
            files.Add(file);
            Declare(file);
            file.Services.ForEach(service => Add(file, service.Name, service));
        }

        foreach (var file in files)
        {
            Resolve(file, file);
            foreach (var method in file.Services.SelectMany(service => service.Methods))
            {
                ProtoRules.RequireIdentifier(method.Name);
                method.Input.Type = FindMessage(method.Input.TypeName, file.Symbol, method.Name);
                method.Output.Type = FindMessage(method.Output.TypeName, file.Symbol, method.Name);
            }
        }

        // An import's options can tell how its fields are encoded, so all are settled.
        var codecs = files.Select(_ => new OptionCodec(names, standard, budget)).ToList();
        foreach (var (file, codec) in files.Zip(codecs).Reverse())
        {
            SettleOptions(file, codec);
        }

        return codecs[0].Flaw;
    }

    private ProtoSymbol Add(ProtoContainer container, string name, object definition) =>
        container.Symbol.Add(ProtoRules.RequireIdentifier(name), definition, budget);

    private void Declare(ProtoContainer container)
    {
        container.Enums.ForEach(type => Add(container, type.Name, type));
        container.Extensions.ForEach(field => field.Symbol = Add(container, field.Name, field));
        foreach (var message in container.Messages)
        {
            message.Symbol = Add(container, message.Name, message);
            Declare(message);
        }
    }

    private void Resolve(ProtoContainer container, ProtoFile file)
    {
        budget.Spend(8);
        container.Enums.ForEach(type => ProtoRules.Check(type, file, budget));
        container.Messages.ForEach(message => Resolve(message, file));
        if (container is ProtoMessage message)
        {
            message.Fields.ForEach(field => Resolve(field, container, file));
            ProtoRules.Check(message, file, budget);
        }

        foreach (var field in container.Extensions)
        {
            Resolve(field, container, file);
            field.Extendee = FindMessage(field.ExtendeeName ?? "", container.Symbol, field.Name);
            // Of two with one number, an option can name only the first.
            if (!names.Extensions.TryAdd((field.Extendee.FullName, field.Number), field))
            {
                field.Symbol = null;
            }
        }
    }

    private void Resolve(ProtoField field, ProtoContainer container, ProtoFile file)
    {
        if (field.Kind is ProtoKind.Named or ProtoKind.Message or ProtoKind.Enum or ProtoKind.Group)
        {
            field.Type = Find(field.TypeName ?? "", container.Symbol, field.Name);
            field.Kind =
                field.Message is null ? ProtoKind.Enum
                : field.Kind == ProtoKind.Group ? ProtoKind.Group
                : ProtoKind.Message;
            field.IsDelimited = field.Kind == ProtoKind.Group;
        }

        if (field.JsonName == ProtoWords.JsonNameOf(budget.Spend(field.Name)))
        {
            field.JsonName = null;
        }

        ProtoRules.Check(field, container, file);
    }

    private ProtoSymbol Find(string name, ProtoSymbol scope, string user)
    {
        var type = scope.Find(SchemaLimits.RequireName(name), isType: true, budget) is { IsType: true } found
            ? found
            : throw new SchemaException(
                $"The type {Quote(name)} of {Quote(user)} is not defined. Define it, or import it through a reference."
            );
        // A descriptor has the full name at each use.
        budget.Spend(type.FullName.Length / 4);
        return type;
    }

    private ProtoSymbol FindMessage(string name, ProtoSymbol scope, string user) =>
        Find(name, scope, user) is { Definition: ProtoMessage } message
            ? message
            : throw new SchemaException($"The type {Quote(name)} of {Quote(user)} is no message.");

    private void SettleOptions(ProtoFile file, OptionCodec codec)
    {
        codec.Settle(file.Options, "FileOptions", file.Symbol);
        SettleMembers(file, file, codec);
        foreach (var service in file.Services)
        {
            codec.Settle(service.Options, "ServiceOptions", file.Symbol);
            service.Methods.ForEach(method => codec.Settle(method.Options, "MethodOptions", file.Symbol));
        }
    }

    private void SettleMembers(ProtoContainer container, ProtoFile file, OptionCodec codec)
    {
        budget.Spend();
        var scope = container.Symbol;
        foreach (var type in container.Enums)
        {
            codec.Settle(type.Options, "EnumOptions", scope);
            type.Values.ForEach(value => codec.Settle(value.Options, "EnumValueOptions", scope));
            ProtoRules.CheckAliases(type);
        }

        foreach (var message in container.Messages)
        {
            codec.Settle(message.Options, "MessageOptions", scope);
            message.ExtensionRanges.ForEach(range => codec.Settle(range.Options, "ExtensionRangeOptions", scope));
            SettleMembers(message, file, codec);
        }

        var fields = (container as ProtoMessage)?.Fields ?? [];
        foreach (var oneof in fields.Select(field => field.Oneof).OfType<ProtoOneof>().Distinct())
        {
            codec.Settle(oneof.Options, "OneofOptions", scope);
        }

        foreach (var field in fields.Concat(container.Extensions))
        {
            const string encoding = "features.message_encoding";
            codec.Settle(field.Options, "FieldOptions", scope);
            ProtoRules.SettleDefault(field);
            if (field.Kind == ProtoKind.Group || ProtoRules.IsMap(field, container))
            {
                field.IsInline = field.Message!.IsInline = true;
                field.Message.IsEntry = field.Kind != ProtoKind.Group;
            }
            else if (field.Message is not null && container is not ProtoMessage { IsMapEntry: true })
            {
                field.IsDelimited = (field.Options.WordOf(encoding) ?? file.Options.WordOf(encoding)) == "DELIMITED";
            }
        }

        foreach (var message in container.Messages.Take(container.Messages.FindLastIndex(inner => !inner.IsInline)))
        {
            message.IsSpelledOut = message is { IsEntry: true, IsImplied: false };
        }
    }
}
