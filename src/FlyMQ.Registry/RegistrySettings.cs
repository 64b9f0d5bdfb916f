using System.Collections.Immutable;
using System.Text.Json;
using System.Text.Json.Nodes;
using FlyMQ.Metadata.Schemas;
using FlyMQ.Registry.Routes;
using FlyMQ.Registry.Store;
using FlyMQ.Schemas;

namespace FlyMQ.Registry;

/// <summary>The settings that hold for a subject: its own, then the global ones, then the defaults.</summary>
/// <param name="Subject">Null for the global ones.</param>
public readonly record struct RegistrySettings(SchemaImage Image, string? Subject)
{
    /// <summary>The keys are stored, and are those of the API's answers.</summary>
    public const string LevelKey = "compatibilityLevel",
        PolicyKey = "compatibilityPolicy",
        NormalizeKey = "normalize",
        ValidateKey = "validateNewSchemas",
        ModeKey = FollowedSubjects.ModeKey;

    public const string ReadWrite = "READWRITE",
        ReadOnly = "READONLY",
        Import = "IMPORT";
    public const string Strict = "STRICT",
        Lenient = "LENIENT";

    public ImmutableSortedDictionary<string, string> Own =>
        Subject is null ? Image.Settings : Image.SubjectOf(Subject).Settings;

    /// <inheritdoc cref="RegistryCaller.IsImporting"/>
    public bool IsImporting { get; init; }

    public string Mode => IsImporting && this[ModeKey] != ReadOnly ? Import : this[ModeKey] ?? ReadWrite;

    public CompatibilityLevel Level => CompatibilityLevel.Parse(this[LevelKey] ?? "") ?? CompatibilityLevel.Default;

    public bool IsLenient => this[PolicyKey] == Lenient;

    public bool Normalizes => this[NormalizeKey] == "true";

    public bool ValidatesNewSchemas => this[ValidateKey] != "false";

    public string? this[string key] => Own.GetValueOrDefault(key) ?? Image.Settings.GetValueOrDefault(key);

    /// <summary>Whether both judge a schema alike.</summary>
    public bool HoldsLike(RegistrySettings other) =>
        (Level.Name, IsLenient, Normalizes, ValidatesNewSchemas)
        == (other.Level.Name, other.IsLenient, other.Normalizes, other.ValidatesNewSchemas);

    /// <summary>Refuses a request that asks for what this registry would not do. False and empty values ask for nothing.</summary>
    /// <exception cref="RegistryError">The body has such a field.</exception>
    public static void RequireUnset(JsonObject body, Func<string, bool> isUnsupported)
    {
        foreach (var (name, value) in body.Where(member => isUnsupported(member.Key)))
        {
            if (!Attachments.IsEmpty(value) && JsonText.KindOf(value) != JsonValueKind.False)
            {
                throw new RegistryError(
                    RegistryError.NotPermitted,
                    $"This registry does not have the setting {SchemaException.Quote(name)}."
                );
            }
        }
    }

    /// <exception cref="RegistryError">The mode is READONLY.</exception>
    public void RequireWritable()
    {
        if (Mode == ReadOnly)
        {
            throw new RegistryError(RegistryError.NotPermitted, $"{this} is in read-only mode.");
        }
    }

    /// <summary>The own settings with a mode.</summary>
    /// <param name="isForced">Import mode is entered beside schemas too.</param>
    /// <exception cref="RegistryError">That is needed, and not given.</exception>
    public ImmutableSortedDictionary<string, string> OwnWithMode(string mode, bool isForced) =>
        mode == Import
        && Mode != Import
        && !isForced
        && (Subject is null ? Image.Subjects.Values : [Image.SubjectOf(Subject)]).Any(subject => subject.Live.Any())
            ? throw new RegistryError(
                RegistryError.NotPermitted,
                $"{this} has schemas. Set force=true to import beside them."
            )
            : Own.SetItem(ModeKey, mode);

    public override string ToString() => Subject is null ? "The registry" : $"Subject {SchemaException.Quote(Subject)}";
}
