using System.Text;
using static FlyMQ.Schemas.SchemaException;

namespace FlyMQ.Schemas.Protobuf;

/// <summary>Reads one text of proto2, proto3 or an edition. It checks the grammar, and <see cref="ProtoRules"/> the rest.</summary>
internal sealed class ProtoParser
{
    private readonly ProtoFile _file = new();
    private readonly ProtoTokens _tokens;
    private readonly OptionParser _options;

    private ProtoParser(ProtoTokens tokens) => (_tokens, _options) = (tokens, new OptionParser(tokens));

    public static ProtoFile Parse(string text, Budget budget) => new ProtoParser(new ProtoTokens(text, budget)).File();

    private ProtoFile File()
    {
        Syntax();
        while (!_tokens.AtEnd)
        {
            if (_tokens.Skip("package"))
            {
                _file.Package =
                    _file.Package.Length == 0 ? _tokens.DottedName() : throw _tokens.Error("a file has one package");
                _tokens.Expect(";");
            }
            else if (_tokens.Skip("import"))
            {
                var modifier = Array.Find(["public", "weak", "option"], _tokens.Skip);
                _file.Imports.Add(new ProtoImport(_tokens.String(), modifier));
                _tokens.Expect(";");
            }
            else if (_tokens.Skip("service"))
            {
                _file.Services.Add(Service());
            }
            else if (!Member(_file))
            {
                throw _tokens.Unexpected("message, enum, import, package, option, extend or service");
            }
        }

        return _file;
    }

    private void Syntax()
    {
        var isEdition = _tokens.Is("edition");
        if (!_tokens.Skip("syntax") && !_tokens.Skip("edition"))
        {
            return;
        }

        _tokens.Expect("=");
        var name = _tokens.String();
        string[] known = isEdition
            ? [.. ProtoFile.KnownEditions.Select(edition => edition.Name)]
            : [ProtoFile.Proto2, ProtoFile.Proto3];
        if (!known.Contains(name))
        {
            throw _tokens.Error($"{Quote(name)} is not known; accepted: {string.Join(", ", known)}");
        }

        (_file.Syntax, _file.Edition) = isEdition ? (ProtoFile.Editions, name) : (name, null);
        _tokens.Expect(";");
    }

    /// <summary>Reads what a file and a message can both have, if that comes next.</summary>
    private bool Member(ProtoContainer container)
    {
        var visibility =
            _file.Edition is null or "2023" ? ProtoVisibility.Unset
            : _tokens.Is("export", "message", "enum") && _tokens.Skip("export") ? ProtoVisibility.Export
            : _tokens.Is("local", "message", "enum") && _tokens.Skip("local") ? ProtoVisibility.Local
            : ProtoVisibility.Unset;
        if (_tokens.Skip("message"))
        {
            container.Messages.Add(Body(new ProtoMessage { Name = _tokens.Identifier(), Visibility = visibility }));
        }
        else if (_tokens.Skip("enum"))
        {
            container.Enums.Add(Body(new ProtoEnum { Name = _tokens.Identifier(), Visibility = visibility }));
        }
        else if (_tokens.Skip("extend"))
        {
            var extendee = _tokens.DottedName();
            Braces(() =>
            {
                container.Extensions.Add(Field(container, oneof: null));
                container.Extensions[^1].ExtendeeName = extendee;
            });
        }
        else
        {
            return _tokens.Skip(";") || _options.Statement(container.Options);
        }

        return true;
    }

    private void Braces(Action read) => _tokens.Block("{", "}", () =>
        {
            if (!_tokens.Skip(";"))
            {
                read();
            }
        });

    private ProtoMessage Body(ProtoMessage message)
    {
        Braces(() =>
        {
            if (_tokens.Skip("oneof"))
            {
                Oneof(message);
            }
            else if (_tokens.Skip("reserved"))
            {
                Reserved(message.Reserved, ProtoField.MaxNumber);
            }
            else if (_tokens.Skip("extensions"))
            {
                var (ranges, options) = (Ranges(ProtoField.MaxNumber), new ProtoOptions());
                _options.Compact(options.Add);
                _tokens.Expect(";");
                message.ExtensionRanges.AddRange(
                    ranges.Select(range => (range, new ProtoOptions { Written = options.Written }))
                );
            }
            else if (!Member(message))
            {
                message.Fields.Add(_tokens.Is("map", "<") ? Map(message) : Field(message, oneof: null));
            }
        });
        return message;
    }

    private void Oneof(ProtoMessage message)
    {
        var oneof = new ProtoOneof { Name = _tokens.Identifier() };
        Braces(() =>
        {
            if (!_options.Statement(oneof.Options))
            {
                message.Fields.Add(Field(message, oneof));
            }
        });
        if (message.Fields.LastOrDefault()?.Oneof != oneof)
        {
            throw _tokens.Error($"the oneof {Quote(oneof.Name)} has no field");
        }
    }

    private ProtoField Field(ProtoContainer container, ProtoOneof? oneof)
    {
        var field = new ProtoField { Oneof = oneof };
        Label(field);
        if (_tokens.Is("map", "<"))
        {
            throw _tokens.Error("a map has no label, and cannot be in a oneof or an extension");
        }

        var isGroup = _file.Syntax == ProtoFile.Proto2 && _tokens.Skip("group");
        if (isGroup)
        {
            (field.Kind, field.TypeName) = (ProtoKind.Group, _tokens.Identifier());
            field.Name = field.TypeName.ToLowerInvariant();
        }
        else
        {
            TypeOf(field);
            field.Name = _tokens.Identifier();
        }

        NumberAndOptions(field);
        if (isGroup)
        {
            container.Messages.Add(Body(new ProtoMessage { Name = field.TypeName! }));
        }
        else
        {
            _tokens.Expect(";");
        }

        return field;
    }

    private void Label(ProtoField field)
    {
        var label = Array.Find(["optional", "required", "repeated"], _tokens.Is);
        if (label is null && field.Oneof is null && _file.Syntax == ProtoFile.Proto2)
        {
            throw _tokens.Unexpected("optional, required or repeated, because the file is proto2");
        }

        if (
            label is not null
            && (field.Oneof is not null || (label != "repeated" && _file.Syntax == ProtoFile.Editions))
        )
        {
            throw _tokens.Error($"a field of {(field.Oneof is null ? "an edition" : "a oneof")} cannot be {label}");
        }

        field.IsProto3Optional = _tokens.Skip("optional") && _file.Syntax == ProtoFile.Proto3;
        field.Label =
            label == "required" && _tokens.Skip(label) ? ProtoLabel.Required
            : label == "repeated" && _tokens.Skip(label) ? ProtoLabel.Repeated
            : ProtoLabel.Optional;
    }

    private ProtoField TypeOf(ProtoField field)
    {
        var name = _tokens.DottedName();
        field.Kind = ProtoWords.ScalarOf(name);
        field.TypeName = field.Kind == ProtoKind.Named ? name : null;
        return field;
    }

    private ProtoField Map(ProtoMessage message)
    {
        _tokens.Expect("map");
        _tokens.Expect("<");
        var key = TypeOf(new ProtoField { Name = "key", Number = 1 });
        if (!ProtoWords.IsMapKey(key.Kind))
        {
            throw _tokens.Error("the key of a map is an integer, a bool or a string");
        }

        _tokens.Expect(",");
        var value = TypeOf(new ProtoField { Name = "value", Number = 2 });
        _tokens.Expect(">");
        var field = new ProtoField { Name = _tokens.Identifier(), Label = ProtoLabel.Repeated };
        var entry = new ProtoMessage
        {
            Name = field.TypeName = ProtoWords.EntryNameOf(field.Name),
            IsImplied = true,
            Fields = { key, value },
        };
        entry.Options.Add(new ProtoOption([new("map_entry", IsExtension: false)], new OptionValue.Word("true")));
        message.Messages.Add(entry);
        NumberAndOptions(field);
        _tokens.Expect(";");
        return field;
    }

    private void NumberAndOptions(ProtoField field)
    {
        _tokens.Expect("=");
        field.Number = _tokens.Int32();
        _options.Compact(option =>
        {
            switch (option)
            {
                case { Path: [("default", false)] }:
                    field.Default = option.Value;
                    break;
                case { Path: [("json_name", false)] }:
                    field.JsonName = option.Value is OptionValue.Literal name
                        ? Encoding.UTF8.GetString(name.Bytes.Span)
                        : throw _tokens.Error("json_name needs a string");
                    break;
                default:
                    field.Options.Add(option);
                    break;
            }
        });
    }

    private void Reserved(ProtoReserved reserved, int max)
    {
        if (_tokens.IsString || _tokens.IsIdentifier)
        {
            do
            {
                reserved.Names.Add(_file.Syntax == ProtoFile.Editions ? _tokens.Identifier() : _tokens.String());
            } while (_tokens.Skip(","));
        }
        else
        {
            reserved.Ranges.AddRange(Ranges(max));
        }

        _tokens.Expect(";");
    }

    private List<ProtoRange> Ranges(int max)
    {
        List<ProtoRange> ranges = [];
        do
        {
            var from = _tokens.Int32();
            ranges.Add(
                new ProtoRange(
                    from,
                    !_tokens.Skip("to") ? from
                        : _tokens.Skip("max") ? max
                        : _tokens.Int32()
                )
            );
        } while (_tokens.Skip(","));
        return ranges;
    }

    private ProtoEnum Body(ProtoEnum type)
    {
        Braces(() =>
        {
            var isValue = _tokens.Is("reserved", "=") || _tokens.Is("option", "=");
            if (!isValue && _tokens.Skip("reserved"))
            {
                Reserved(type.Reserved, int.MaxValue);
            }
            else if (isValue || !_options.Statement(type.Options))
            {
                var value = new ProtoEnumValue { Name = _tokens.Identifier() };
                _tokens.Expect("=");
                value.Number = _tokens.Int32();
                _options.Compact(value.Options.Add);
                _tokens.Expect(";");
                type.Values.Add(value);
            }
        });
        return type;
    }

    private ProtoService Service()
    {
        var service = new ProtoService { Name = _tokens.Identifier() };
        Braces(() =>
        {
            if (!_options.Statement(service.Options))
            {
                service.Methods.Add(Method());
            }
        });
        return service;
    }

    private ProtoMethod Method()
    {
        _tokens.Expect("rpc");
        var method = new ProtoMethod { Name = _tokens.Identifier() };
        Argument(method.Input);
        _tokens.Expect("returns");
        Argument(method.Output);
        if (!_tokens.Skip(";"))
        {
            Braces(() => _ = _options.Statement(method.Options) ? 0 : throw _tokens.Unexpected("an option"));
        }

        return method;
    }

    private void Argument(ProtoArgument argument)
    {
        _tokens.Expect("(");
        argument.IsStream = !_tokens.Is("stream", ")") && _tokens.Skip("stream");
        argument.TypeName = _tokens.DottedName();
        _tokens.Expect(")");
    }
}
