using System.Collections.Immutable;
using System.Text.Json;
using System.Text.Json.Nodes;
using FlyMQ.Metadata.Acls;
using FlyMQ.Registry.Store;
using FlyMQ.Schemas;
using static FlyMQ.Registry.RegistrySettings;

namespace FlyMQ.Registry.Routes;

/// <summary>The routes of the compatibility level and the mode, for one subject or for all.</summary>
internal sealed class SettingRoutes(RegistryStore store, SettingChanges changes)
{
    private static readonly string[] ConfigKeys = [LevelKey, PolicyKey, NormalizeKey, ValidateKey];

    public IEnumerable<RegistryRoute> All =>
        new[] { "", "/{subject}" }.SelectMany(subject =>
            new RegistryRoute[]
            {
                new("GET", $"/config{subject}", GetConfigAsync),
                new("PUT", $"/config{subject}", PutConfigAsync),
                new("DELETE", $"/config{subject}", DeleteConfigAsync),
                new("GET", $"/mode{subject}", GetModeAsync),
                new("PUT", $"/mode{subject}", PutModeAsync),
                new("DELETE", $"/mode{subject}", DeleteModeAsync),
            }
        );

    private static void RequireRightToChange(RegistryCall call)
    {
        if (call.SubjectOrGlobal is { } subject)
        {
            call.Rights.Require(AclOperation.AlterConfigs, subject);
        }
        else
        {
            call.Rights.RequireAlterOnCluster();
        }
    }

    /// <summary>The accepted spelling of a field's value; null if the field is missing.</summary>
    private static string? Choice(JsonObject body, string field, IEnumerable<string> accepted, int error) =>
        body[field] is not { } node
            ? null
            : accepted.FirstOrDefault(name =>
                name.Equals(JsonText.StringOf(node) ?? JsonText.Print(node, false), StringComparison.OrdinalIgnoreCase)
            )
                ?? throw new RegistryError(
                    error,
                    $"The field \"{field}\" is {SchemaException.Quote(JsonText.Print(node, false))}; accepted: {string.Join(", ", accepted)}."
                );

    private static void WriteConfig(Utf8JsonWriter json, string levelField, Func<string, string?> valueOf)
    {
        foreach (var key in ConfigKeys.Where(key => valueOf(key) is not null))
        {
            if (key is NormalizeKey or ValidateKey)
            {
                json.WriteBoolean(key, valueOf(key) == "true");
            }
            else
            {
                json.WriteString(key == LevelKey ? levelField : key, valueOf(key));
            }
        }
    }

    private static Task AnswerConfigAsync(RegistryCall call, RegistrySettings settings) =>
        call.Answer.ObjectAsync(json =>
            WriteConfig(json, LevelKey, key => key == LevelKey ? settings.Level.Name : settings[key])
        );

    private static Task AnswerModeAsync(RegistryCall call, string mode) =>
        call.Answer.ObjectAsync(json => json.WriteString(ModeKey, mode));

    private static bool LacksOwn(RegistrySettings settings, string[] keys) =>
        settings.Subject is not null && !keys.Any(settings.Own.ContainsKey);

    private async Task GetConfigAsync(RegistryCall call)
    {
        var settings = await ReadAsync(call).ConfigureAwait(false);
        await (
            LacksOwn(settings, ConfigKeys) && !call.Flag("defaultToGlobal")
                ? throw new RegistryError(
                    RegistryError.NoLevel,
                    $"{settings} does not have subject-level compatibility configured."
                )
                : AnswerConfigAsync(call, settings)
        ).ConfigureAwait(false);
    }

    private async Task GetModeAsync(RegistryCall call)
    {
        var settings = await ReadAsync(call).ConfigureAwait(false);
        await (
            LacksOwn(settings, [ModeKey]) && !call.Flag("defaultToGlobal")
                ? throw new RegistryError(
                    RegistryError.NoMode,
                    $"{settings} does not have subject-level mode configured."
                )
                : AnswerModeAsync(call, settings.Mode)
        ).ConfigureAwait(false);
    }

    private async Task PutConfigAsync(RegistryCall call)
    {
        RequireRightToChange(call);
        var body = await call.BodyAsync().ConfigureAwait(false);
        RequireUnset(body, field => field != "compatibility" && !ConfigKeys.Contains(field));
        var levels = CompatibilityLevel.All.Select(level => level.Name);
        var given = new Dictionary<string, string?>
        {
            // Scripts put back what a GET has answered, which has another name for the level.
            [LevelKey] = Choice(body, "compatibility", levels, RegistryError.InvalidLevel)
                ?? Choice(body, LevelKey, levels, RegistryError.InvalidLevel),
            [PolicyKey] = Choice(body, PolicyKey, [Strict, Lenient], RegistryError.InvalidLevel),
            [NormalizeKey] = Choice(body, NormalizeKey, ["true", "false"], RegistryError.InvalidLevel),
            [ValidateKey] = Choice(body, ValidateKey, ["true", "false"], RegistryError.InvalidLevel),
        };
        await ChangeAsync(call, settings =>
            {
                settings.RequireWritable();
                return settings.Own.SetItems(given.Where(setting => setting.Value is not null)!);
            })
            .ConfigureAwait(false);
        await call
            .Answer.ObjectAsync(json => WriteConfig(json, "compatibility", key => given[key]))
            .ConfigureAwait(false);
    }

    private async Task PutModeAsync(RegistryCall call)
    {
        RequireRightToChange(call);
        var mode = Choice(
            await call.BodyAsync().ConfigureAwait(false),
            ModeKey,
            [ReadWrite, ReadOnly, Import],
            RegistryError.InvalidMode
        )
            ?? throw new RegistryError(
                RegistryError.InvalidMode,
                $"The request needs the field \"{ModeKey}\"; accepted: {ReadWrite}, {ReadOnly}, {Import}."
            );
        await ChangeAsync(call, settings => settings.OwnWithMode(mode, call.Flag("force"))).ConfigureAwait(false);
        await AnswerModeAsync(call, mode).ConfigureAwait(false);
    }

    private async Task DeleteConfigAsync(RegistryCall call)
    {
        RequireRightToChange(call);
        var before = await ChangeAsync(call, settings =>
            {
                settings.RequireWritable();
                return LacksOwn(settings, ConfigKeys)
                    ? throw RegistryError.NoSubject(call.Subject)
                    : settings.Own.RemoveRange(ConfigKeys);
            })
            .ConfigureAwait(false);
        await AnswerConfigAsync(call, before).ConfigureAwait(false);
    }

    private async Task DeleteModeAsync(RegistryCall call)
    {
        RequireRightToChange(call);
        var before = await ChangeAsync(call, settings =>
                LacksOwn(settings, [ModeKey])
                    ? throw RegistryError.NoSubject(call.Subject)
                    : settings.Own.Remove(ModeKey)
            )
            .ConfigureAwait(false);
        await AnswerModeAsync(call, before.Mode).ConfigureAwait(false);
    }

    private async Task<RegistrySettings> ReadAsync(RegistryCall call)
    {
        if (call.SubjectOrGlobal is { } subject)
        {
            call.Rights.Require(AclOperation.Describe, subject);
        }

        return new(await store.CurrentAsync(call.Cancellation).ConfigureAwait(false), call.SubjectOrGlobal);
    }

    private Task<RegistrySettings> ChangeAsync(
        RegistryCall call,
        Func<RegistrySettings, ImmutableSortedDictionary<string, string>> change
    ) => changes.ChangeAsync(call.Caller, call.SubjectOrGlobal, change);
}
