using FlyMQ.Broker.Requests.Authorization;
using FlyMQ.Schemas;

namespace FlyMQ.Registry.Store;

/// <summary>Which names a subject may have, and whose rights it takes.</summary>
public static class SubjectNames
{
    public const int MaxLength = 1024;

    private const string DefaultContext = ":.:",
        EveryContext = ":*:";

    /// <summary>The name without the default context in front.</summary>
    /// <exception cref="RegistryError">No subject can have it.</exception>
    public static string Require(string written) =>
        WithoutContext(written) is var name && IsValid(name)
            ? name
            : throw new RegistryError(
                RegistryError.InvalidSubject,
                $"The subject {SchemaException.Quote(written)} is not valid; accepted: 1 to {MaxLength} characters, no control character, and no colon first."
            );

    /// <summary>A name or the beginning of one, without the default context in front.</summary>
    /// <exception cref="RegistryError">It names another context.</exception>
    public static string WithoutContext(string written) =>
        written.StartsWith(DefaultContext, StringComparison.Ordinal)
        || written.StartsWith(EveryContext, StringComparison.Ordinal)
            ? written[DefaultContext.Length..]
        : written.StartsWith(":.", StringComparison.Ordinal) ? throw OtherContext(written)
        : written;

    public static RegistryError OtherContext(string written) =>
        new(
            RegistryError.InvalidSubject,
            $"{SchemaException.Quote(written)} names a context. This registry has only the default context."
        );

    /// <summary>Whether a subject here can have exactly this name.</summary>
    public static bool IsValid(string name) =>
        name.Length is > 0 and <= MaxLength && !name.Any(char.IsControl) && !name.StartsWith(':');

    /// <inheritdoc cref="SubjectRights.ResourceOf"/>
    public static Resource ResourceOf(string subject) => SubjectRights.ResourceOf(subject);
}
