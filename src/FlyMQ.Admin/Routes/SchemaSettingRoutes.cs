using System.Collections.Immutable;
using FlyMQ.Admin.Contracts;
using FlyMQ.Admin.Routing;
using FlyMQ.Metadata.Acls;
using FlyMQ.Registry;
using FlyMQ.Schemas;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Routing;
using static FlyMQ.Registry.RegistrySettings;

namespace FlyMQ.Admin.Routes;

/// <summary>The compatibility level, the mode and their like, of one subject or of all.</summary>
internal static class SchemaSettingRoutes
{
    private const string Inherited = "default";

    private static readonly QueryParameter Force = new(
        "force",
        "Enters the mode IMPORT although there are schemas.",
        "boolean"
    );

    private static readonly Setting[] Settings =
    [
        new("compatibility", LevelKey, [.. CompatibilityLevel.All.Select(level => level.Name)], body =>
            body.Compatibility
        ),
        new("policy", PolicyKey, [Strict, Lenient], body => body.Policy),
        new("normalize", NormalizeKey, ["true", "false"], body => body.Normalize),
        new("mode", ModeKey, [ReadWrite, ReadOnly, Import], body => body.Mode),
        new("validate", ValidateKey, ["true", "false"], body => body.Validate),
    ];

    public static void Map(IEndpointRouteBuilder api)
    {
        api.MapGet("/schema-settings", GetAsync)
            .Declare("Shows the settings of subjects that lack their own", RouteRight.Cluster(AclOperation.Describe));
        api.MapPatch("/schema-settings", ChangeGlobalAsync)
            .Declare(
                "Changes the settings of subjects that lack their own",
                RouteRight.Cluster(AclOperation.Alter),
                Force
            );
        api.MapPatch("/subjects/{subject}/settings", ChangeSubjectAsync)
            .Declare(
                "Changes a subject's settings, also before its first version",
                RouteRight.Subject(AclOperation.AlterConfigs),
                Force
            );
    }

    public static SchemaSettings InfoOf(RegistrySettings settings) =>
        new(
            settings.Level.Name,
            settings.IsLenient ? Lenient : Strict,
            settings.Normalizes,
            settings.Mode,
            settings.ValidatesNewSchemas,
            [.. Settings.Where(setting => settings.Own.ContainsKey(setting.Key)).Select(setting => setting.Field)]
        );

    internal static async Task<SchemaSettings> GetAsync(AdminCall call) =>
        InfoOf(new(await SchemaRoutes.ImageAsync(call), Subject: null));

    internal static Task<ChangeResult> ChangeGlobalAsync(AdminCall call, ChangeSchemaSettings body) =>
        ChangeAsync(call, subject: null, body);

    internal static Task<ChangeResult> ChangeSubjectAsync(AdminCall call, ChangeSchemaSettings body) =>
        ChangeAsync(call, call.Subject, body);

    private static async Task<ChangeResult> ChangeAsync(AdminCall call, string? subject, ChangeSchemaSettings body)
    {
        var given = Settings
            .Where(setting => setting.Given(body) is not null)
            .Select(setting => (Setting: setting, Value: setting.Read(body)))
            .ToList();
        if (given.Count == 0)
        {
            throw ApiException.Bad(
                $"No setting is named. Accepted: {string.Join(", ", Settings.Select(setting => setting.Field))}"
            );
        }

        var found = await call.Registry.Settings.ChangeAsync(call.RegistryCaller, subject, Change);
        var about =
            subject is null ? "The registry"
            // Its name may have been mistyped.
            : found.Image.SubjectOf(subject).Versions.IsEmpty ? $"The subject {subject}, which has no version yet,"
            : $"The subject {subject}";
        var values = string.Join(", ", given.Select(one => $"{one.Setting.Field}={one.Value}"));
        return given.TrueForAll(one => found.Own.GetValueOrDefault(one.Setting.Key, Inherited) == one.Value)
            ? call.Unchanged($"{about} has {values} already")
            : call.Changed(about, $"given {values}");

        ImmutableSortedDictionary<string, string> Change(RegistrySettings before)
        {
            var mode = given.Find(one => one.Setting.Key == ModeKey).Value;
            var own = mode is null or Inherited ? before.Own : before.OwnWithMode(mode, call.Flag(Force.Name));
            var after = given.Aggregate(own, (all, one) =>
                one.Value == Inherited ? all.Remove(one.Setting.Key) : all.SetItem(one.Setting.Key, one.Value)
            );
            // A request that ends the read-only mode may change the others too.
            var changed = before with { Image = before.Image.WithSettings(subject, after, revision: 0) };
            if (changed.Mode == ReadOnly && !after.Remove(ModeKey).SequenceEqual(before.Own.Remove(ModeKey)))
            {
                before.RequireWritable();
            }

            return after;
        }
    }

    /// <param name="Field">Its name in this API.</param>
    /// <param name="Key">Its name in the metadata.</param>
    private sealed record Setting(
        string Field,
        string Key,
        string[] Accepted,
        Func<ChangeSchemaSettings, string?> Given
    )
    {
        public string Read(ChangeSchemaSettings body) =>
            Accepted
                .Append(Inherited)
                .FirstOrDefault(value =>
                    value.Equals(Given(body)!.Replace('-', '_'), StringComparison.OrdinalIgnoreCase)
                )
            ?? throw ApiException.Bad(
                $"{Field}={Given(body)} is not accepted. Accepted: {string.Join(", ", Accepted)}, {Inherited}"
            );
    }
}
