using System.Text;
using static System.FormattableString;

namespace FlyMQ.Schemas.Protobuf;

/// <summary>Prints a linked file without comments. How its source spelled names, numbers and options leaves no trace.</summary>
internal sealed class ProtoPrinter(ProtoFile file, bool normalize)
{
    private readonly PrintedText _text = new();
    private readonly Budget _budget = Budget.ToParse();
    private string _indent = "";

    private OptionPrinter Options => field ??= new(_text, _budget);

    public string Print()
    {
        Line(file.Edition is null ? $"syntax = \"{file.Syntax}\";" : $"edition = \"{file.Edition}\";");
        if (file.Package.Length > 0)
        {
            Line($"package {file.Package};");
        }

        _text.Add(file.Imports.Count > 0 ? "\n" : "");
        // A descriptor keeps the imports of options apart.
        foreach (
            var import in Sorted(file.Imports, import => import.Path).OrderBy(import => import.Modifier == "option")
        )
        {
            Line($"import {(import.Modifier is null ? "" : $"{import.Modifier} ")}{Quoted(import.Path)};");
        }

        _text.Add(file.Options.Written.Count > 0 ? "\n" : "");
        Statements(file.Options);
        _text.Add("\n");
        Members(file, new Queue<ProtoMessage>(file.Messages));
        foreach (var service in Sorted(file.Services, service => service.Name))
        {
            Block($"service {service.Name}", service.Options, () => service.Methods.ForEach(Method));
        }

        return _text.Finish();
    }

    private static string Quoted(string text) => OptionPrinter.Quoted(Encoding.UTF8.GetBytes(text));

    private static string WordOf(ProtoVisibility visibility) =>
        visibility == ProtoVisibility.Unset ? ""
        : visibility == ProtoVisibility.Local ? "local "
        : "export ";

    private IEnumerable<T> Sorted<T>(IEnumerable<T> items, Func<T, string> key) =>
        normalize ? items.OrderBy(key, StringComparer.Ordinal) : items;

    private IEnumerable<T> Sorted<T>(IEnumerable<T> items, Func<T, int> key) => normalize ? items.OrderBy(key) : items;

    /// <summary>Java's deserializer counts the blocks of this text. Its serializer counts entries too, unless it normalises.</summary>
    private bool IsFolded(ProtoMessage message) => message.IsInline && (normalize || !message.IsSpelledOut);

    private bool IsFolded(ProtoField field) => field.IsInline && IsFolded(field.Message!);

    private void Line(string line) => _text.Add(_indent).Add(line).Add("\n");

    /// <param name="head">Null if it is printed already.</param>
    private void Block(string? head, ProtoOptions? options, Action body)
    {
        _budget.Spend();
        _text.Add(head is null ? "" : _indent + head).Add(" {\n");
        _indent += "  ";
        Statements(options);
        body();
        _indent = _indent[2..];
        Line("}");
    }

    /// <param name="pending">The container's messages that are not printed yet.</param>
    private void Members(ProtoContainer container, Queue<ProtoMessage> pending)
    {
        MessagesBeforeInline(pending, count: 0);
        foreach (var same in container.Extensions.GroupBy(field => field.Extendee!))
        {
            MessagesBeforeInline(pending, same.Count(IsFolded));
            Block($"extend {NameOf(same.Key, container.Symbol)}", options: null, () =>
            {
                foreach (var field in Sorted(same, field => field.Number))
                {
                    Field(field, container);
                }
            });
        }

        MessagesBeforeInline(pending, pending.Count);
        foreach (var type in Sorted(container.Enums, type => type.Name))
        {
            Enum(type);
        }
    }

    /// <summary>
    /// Prints the messages that come before the next maps or groups. Those count in the place by which a record names
    /// its message, so the text has to keep them in between.
    /// </summary>
    /// <param name="count">The maps and groups that are printed next.</param>
    private void MessagesBeforeInline(Queue<ProtoMessage> pending, int count)
    {
        for (
            var left = count;
            (left > 0 || count == 0) && pending.TryPeek(out var next) && (left > 0 || !IsFolded(next));

        )
        {
            if (IsFolded(pending.Dequeue()))
            {
                left--;
            }
            else
            {
                Message($"{WordOf(next.Visibility)}message {next.Name}", next);
            }
        }
    }

    private void Message(string? head, ProtoMessage message) => Block(head, message.Options, () =>
        {
            Reserved(message.Reserved, ProtoField.MaxNumber);
            var pending = new Queue<ProtoMessage>(message.Messages);
            foreach (
                var together in Sorted(message.Fields, field => field.Number)
                    .GroupBy(field => (object?)field.Oneof ?? field)
            )
            {
                if (together.Count(IsFolded) is var inline and > 0)
                {
                    MessagesBeforeInline(pending, inline);
                }

                if (together.Key is ProtoOneof oneof)
                {
                    Block($"oneof {oneof.Name}", oneof.Options, () =>
                        together.ToList().ForEach(field => Field(field, message))
                    );
                }
                else
                {
                    Field(together.First(), message);
                }
            }

            foreach (var (range, options) in Sorted(message.ExtensionRanges, extensions => extensions.Range.From))
            {
                Compact($"extensions {RangeOf(range, ProtoField.MaxNumber)}", options.Written).Add(";\n");
            }

            Members(message, pending);
        });

    private void Field(ProtoField field, ProtoContainer container)
    {
        var isGroup = field.Kind == ProtoKind.Group;
        var label = field.Label switch
        {
            ProtoLabel.Repeated => IsFolded(field) && !isGroup ? "" : "repeated ",
            ProtoLabel.Required => "required ",
            _ => field.IsProto3Optional || (file.Syntax == ProtoFile.Proto2 && field.Oneof is null) ? "optional " : "",
        };
        var typeAndName =
            isGroup ? $"group {field.Type!.Name}"
            : IsFolded(field)
                ? $"map<{string.Join(", ", field.Message!.Fields.Select(part => TypeOf(part, field.Message.Symbol)))}> {field.Name}"
            : $"{TypeOf(field, container.Symbol)} {field.Name}";
        List<ProtoOption> options = [.. Special("default", field.Default)];
        options.AddRange(
            Special(
                "json_name",
                field.JsonName is null ? null : new OptionValue.Literal(Encoding.UTF8.GetBytes(field.JsonName))
            )
        );
        Compact(Invariant($"{label}{typeAndName} = {field.Number}"), [.. options, .. field.Options.Written]);
        if (isGroup)
        {
            Message(head: null, field.Message!);
        }
        else
        {
            _text.Add(";\n");
        }

        static ProtoOption[] Special(string name, OptionValue? value) =>
            value is null ? [] : [new([new(name, IsExtension: false)], value)];
    }

    private string TypeOf(ProtoField field, ProtoSymbol scope) =>
        field.Type is { } type ? NameOf(type, scope) : ProtoWords.KeywordOf(field.Kind);

    /// <summary>The shortest name that means the type here. A type of another package keeps that package.</summary>
    private string NameOf(ProtoSymbol type, ProtoSymbol scope)
    {
        var (name, isOwn) = (type.Name, type.Package == file.Symbol);
        for (var first = type; !normalize && first.Parent is { } outer; (name, first) = ($"{outer.Name}.{name}", outer))
        {
            if (
                (isOwn || outer.Parent is null)
                && !ProtoWords.IsKeyword(first.Name)
                && scope.Find(name, isType: true, _budget) == type
            )
            {
                return name;
            }
        }

        return $".{type.FullName}";
    }

    private void Enum(ProtoEnum type) => Block($"{WordOf(type.Visibility)}enum {type.Name}", type.Options, () =>
        {
            Reserved(type.Reserved, int.MaxValue);
            // The first value is the default.
            foreach (var value in Sorted(type.Values.Skip(1), value => value.Number).Prepend(type.Values[0]))
            {
                Compact(Invariant($"{value.Name} = {value.Number}"), value.Options.Written).Add(";\n");
            }
        });

    private void Reserved(ProtoReserved reserved, int max)
    {
        foreach (var range in Sorted(reserved.Ranges, range => range.From))
        {
            Line($"reserved {RangeOf(range, max)};");
        }

        foreach (var name in Sorted(reserved.Names, name => name))
        {
            Line($"reserved {(file.Edition is null ? Quoted(name) : name)};");
        }
    }

    private static string RangeOf(ProtoRange range, int max) =>
        range.From == range.To ? Invariant($"{range.From}")
        : range.To == max ? Invariant($"{range.From} to max")
        : Invariant($"{range.From} to {range.To}");

    private void Method(ProtoMethod method)
    {
        var head = $"rpc {method.Name}({Of(method.Input)}) returns ({Of(method.Output)})";
        if (method.Options.Written.Count == 0)
        {
            Line($"{head};");
        }
        else
        {
            Block(head, method.Options, () => { });
        }

        string Of(ProtoArgument argument) => (argument.IsStream ? "stream " : "") + NameOf(argument.Type!, file.Symbol);
    }

    private void Statements(ProtoOptions? options)
    {
        foreach (var option in options?.Written ?? [])
        {
            _text.Add(_indent).Add("option ");
            Options.Assignment(option);
            _text.Add(";\n");
        }
    }

    /// <summary>Begins a line, and adds its options in brackets.</summary>
    private PrintedText Compact(string line, IReadOnlyList<ProtoOption> options)
    {
        _text.Add(_indent).Add(line);
        if (options.Count > 0)
        {
            Options.List(" [", options, Options.Assignment, "]");
        }

        return _text;
    }
}
