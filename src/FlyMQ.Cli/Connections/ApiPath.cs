using System.Globalization;
using FlyMQ.Admin.Contracts;

namespace FlyMQ.Cli.Connections;

/// <summary>A path below <c>/api/v1</c>, with its query.</summary>
internal sealed record ApiPath(string Text)
{
    public static implicit operator ApiPath(string text) => new(text);

    /// <summary>The path of a named thing, or of a part of it: <c>topics/orders/configs</c>.</summary>
    public static ApiPath Of(string list, string name, string? part = null) =>
        $"{list}/{AdminPaths.Segment(name)}{(part is null ? "" : "/")}{part}";

    /// <summary>Adds a parameter, unless its value is null.</summary>
    public ApiPath With(string name, string? value) =>
        value is null ? this : $"{Text}{(Text.Contains('?') ? '&' : '?')}{name}={Uri.EscapeDataString(value)}";

    public ApiPath With(string name, long? value) => With(name, value?.ToString(CultureInfo.InvariantCulture));

    public ApiPath With(string name, bool isSet) => With(name, isSet ? "true" : null);
}
