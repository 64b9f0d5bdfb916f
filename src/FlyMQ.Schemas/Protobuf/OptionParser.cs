namespace FlyMQ.Schemas.Protobuf;

/// <summary>Reads options as they are written. What their names mean is known only after linking.</summary>
internal sealed class OptionParser(ProtoTokens tokens)
{
    /// <summary>Reads <c>option name = value;</c> if that comes next.</summary>
    public bool Statement(ProtoOptions options)
    {
        if (!tokens.Skip("option"))
        {
            return false;
        }

        options.Add(Assignment());
        tokens.Expect(";");
        return true;
    }

    /// <summary>Reads <c>[name = value, …]</c> if that comes next.</summary>
    public void Compact(Action<ProtoOption> add)
    {
        if (tokens.Is("["))
        {
            Separated("[", "]", () => add(Assignment()));
        }
    }

    /// <summary>Reads <c>name = value</c>.</summary>
    public ProtoOption Assignment()
    {
        List<OptionName> path = [];
        do
        {
            SchemaLimits.RequireDepth(path.Count + 1);
            path.Add(Name("(", ")"));
        } while (tokens.Skip("."));
        tokens.Expect("=");
        return new ProtoOption(path, Value());
    }

    private OptionName Name(string open, string close)
    {
        if (!tokens.Skip(open))
        {
            return new OptionName(tokens.Identifier(), IsExtension: false);
        }

        var name = tokens.DottedName();
        // The content of an Any is named by a URL.
        name += open == "[" && tokens.Skip("/") ? $"/{tokens.DottedName()}" : "";
        tokens.Expect(close);
        return new OptionName(name, IsExtension: true);
    }

    private OptionValue Value()
    {
        if (tokens.Is("["))
        {
            List<OptionValue> items = [];
            Separated("[", "]", () => items.Add(Value()));
            return new OptionValue.Sequence(items);
        }

        if (tokens.Is("{") || tokens.Is("<"))
        {
            List<ProtoOption> fields = [];
            var (open, close) = tokens.Is("{") ? ("{", "}") : ("<", ">");
            tokens.Block(open, close, () => fields.Add(Field()));
            return new OptionValue.Aggregate(fields);
        }

        return tokens.IsString ? new OptionValue.Literal(tokens.Bytes()) : new OptionValue.Word(tokens.Word());
    }

    private ProtoOption Field()
    {
        var name = Name("[", "]");
        if (!tokens.Skip(":") && !tokens.Is("{") && !tokens.Is("<") && !tokens.Is("["))
        {
            throw tokens.Unexpected("':'");
        }

        var field = new ProtoOption([name], Value());
        _ = tokens.Skip(",") || tokens.Skip(";");
        return field;
    }

    private void Separated(string open, string close, Action read) => tokens.Block(open, close, () =>
        {
            read();
            if (!tokens.Is(close))
            {
                tokens.Expect(",");
            }
        });
}
