using System.Reflection;
using System.Runtime.CompilerServices;

namespace FlyMQ.TestKit;

/// <summary>Lists the public types and members of an assembly.</summary>
internal static class PublicApi
{
    private const BindingFlags Declared =
        BindingFlags.Public
        | BindingFlags.NonPublic
        | BindingFlags.Instance
        | BindingFlags.Static
        | BindingFlags.DeclaredOnly;

    /// <summary>The members of each type, by the type's full name.</summary>
    public static SortedDictionary<string, SortedSet<string>> Of(string assembly)
    {
        var types = new SortedDictionary<string, SortedSet<string>>(StringComparer.Ordinal);
        // The compiler's names for extension blocks have a '<', and no program can write them.
        foreach (var type in Assembly.Load(assembly).GetExportedTypes().Where(t => !t.FullName!.Contains('<')))
        {
            types[type.FullName!] = new(MembersOf(type), StringComparer.Ordinal);
        }

        return types;
    }

    private static IEnumerable<string> MembersOf(Type type) =>
        type.GetMembers(Declared)
            .Select(member =>
                member switch
                {
                    FieldInfo field when !(field.IsPublic || field.IsFamily) || field.IsSpecialName => null,
                    FieldInfo field when type.IsEnum => $"{field.Name} = {field.GetRawConstantValue()}",
                    FieldInfo field => field.ToString(),
                    PropertyInfo property when property.GetAccessors(nonPublic: true).Any(IsVisible) => Of(property),
                    MethodBase method when IsVisible(method) && IsWritten(method) => method.ToString(),
                    _ => null,
                }
            )
            .OfType<string>()
            .SelectMany(text => text.Split('\n'))
            .Select(text => text.Replace("System.Collections.", "", StringComparison.Ordinal));

    /// <summary>A setter has a line of its own, so that a property may gain one.</summary>
    private static string Of(PropertyInfo property) =>
        IsVisible(property.SetMethod) ? $"{property}\nset {property.Name}" : $"{property}";

    private static bool IsVisible(MethodBase? method) => method is { IsPublic: true } or { IsFamily: true };

    /// <summary>False for a property's accessors, and for the methods that the compiler gives every record.</summary>
    private static bool IsWritten(MethodBase method) =>
        !method.IsDefined(typeof(CompilerGeneratedAttribute))
        && !(method.IsSpecialName && method.Name.Split('_')[0] is "get" or "set");
}
