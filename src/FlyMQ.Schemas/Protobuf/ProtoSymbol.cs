namespace FlyMQ.Schemas.Protobuf;

/// <summary>A name in the one tree that a schema and its imports share.</summary>
public sealed class ProtoSymbol
{
    private Dictionary<string, ProtoSymbol>? _children;

    private ProtoSymbol(ProtoSymbol? parent, string name, object? definition)
    {
        (Parent, Name, Definition) = (parent, name, definition);
        FullName = SchemaLimits.RequireName(parent?.Parent is null ? name : $"{parent.FullName}.{name}");
    }

    /// <summary>Null for the root.</summary>
    public ProtoSymbol? Parent { get; }

    public string Name { get; }

    /// <summary>Without a dot in front.</summary>
    public string FullName { get; }

    /// <summary>A message, an enum, an extension or a service. Null for a package.</summary>
    public object? Definition { get; }

    public bool IsType => Definition is ProtoMessage or ProtoEnum;

    /// <summary>The package that has it.</summary>
    public ProtoSymbol Package => Definition is null ? this : Parent!.Package;

    public static ProtoSymbol NewRoot() => new(parent: null, "", definition: null);

    /// <param name="definition">Null for a package, which many files may share.</param>
    /// <exception cref="SchemaException">The name is taken.</exception>
    public ProtoSymbol Add(string name, object? definition, Budget budget)
    {
        if (Child(name) is { } taken)
        {
            return definition is null && taken.Definition is null ? taken : throw Twice(taken);
        }

        var added = new ProtoSymbol(this, name, definition);
        budget.Spend(added.FullName);
        return (_children ??= new(StringComparer.Ordinal))[name] = added;
    }

    /// <summary>Gives a package the members of the same package in another tree. They do not change.</summary>
    /// <exception cref="SchemaException">A name is taken.</exception>
    public void Adopt(ProtoSymbol package)
    {
        foreach (var (name, member) in package._children ?? [])
        {
            if (!(_children ??= new(StringComparer.Ordinal)).TryAdd(name, member))
            {
                throw Twice(member);
            }
        }
    }

    public ProtoSymbol? Child(string name) => _children?.GetValueOrDefault(name);

    /// <summary>What a name means in this scope. As in protoc, the innermost scope that has its first part decides.</summary>
    /// <param name="isType">Only a message or an enum is wanted.</param>
    public ProtoSymbol? Find(string name, bool isType, Budget budget)
    {
        var parts = budget.Spend(name).Split('.');
        for (var scope = this; scope is not null; scope = scope.Parent)
        {
            budget.Spend(1 + (parts[0].Length / 64));
            var first =
                parts[0].Length > 0 ? scope.Child(parts[0])
                : scope.Parent is null ? scope
                : null;
            if (first is not null && (parts.Length > 1 ? first.Definition is not ProtoField : first.IsType || !isType))
            {
                return parts.Skip(1).Aggregate((ProtoSymbol?)first, (found, part) => found?.Child(part));
            }
        }

        return null;
    }

    private static SchemaException Twice(ProtoSymbol taken) =>
        new($"{SchemaException.Quote(taken.FullName)} is defined twice.");
}

/// <summary>All that some files declare.</summary>
public sealed class ProtoNames
{
    public ProtoSymbol Root { get; } = ProtoSymbol.NewRoot();

    /// <summary>By the full name of their message, and their number.</summary>
    public Dictionary<(string Extendee, int Number), ProtoField> Extensions { get; } = [];
}
