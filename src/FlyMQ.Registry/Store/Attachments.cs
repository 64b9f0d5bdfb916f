using System.Globalization;
using System.Text.Json;
using System.Text.Json.Nodes;
using FlyMQ.Metadata.Schemas;
using FlyMQ.Registry.Routes;
using FlyMQ.Schemas;

namespace FlyMQ.Registry.Store;

/// <summary>Looks into the <c>metadata</c> and the <c>ruleSet</c> of a schema. Its methods parse, so they run as <see cref="SchemaWork"/>.</summary>
public static class Attachments
{
    /// <summary>Confluent's registry keeps a version's own number in this property.</summary>
    private const string NumberKey = "confluent:version";

    /// <summary>The number that metadata gives its version; null if it gives none.</summary>
    public static string? NumberIn(string? metadata) => JsonText.StringOf(PropertiesOf(Parse(metadata))?[NumberKey]);

    /// <summary>The metadata of one version as that of another.</summary>
    public static string? Renumbered(string? metadata, long number)
    {
        var parsed = Parse(metadata);
        if (PropertiesOf(parsed) is not { } properties || !properties.ContainsKey(NumberKey))
        {
            return metadata;
        }

        properties[NumberKey] = number.ToString(CultureInfo.InvariantCulture);
        return JsonText.Print(parsed, sortsKeys: true);
    }

    /// <summary>A text that is the same however a client spells the two, and whatever number they give.</summary>
    public static string MeaningOf(string? metadata, string? ruleSet)
    {
        var (about, rules) = (Parse(metadata) ?? [], Parse(ruleSet) ?? []);
        PropertiesOf(about)?.Remove(NumberKey);
        SortSet(about, "sensitive");
        if (about["tags"] is JsonObject tags)
        {
            tags.Select(path => path.Key).ToList().ForEach(path => SortSet(tags, path));
        }

        RulesOf(rules).ForEach(Normalize);
        return JsonText.Print(RemoveEmpty(about), sortsKeys: true)
            + JsonText.Print(RemoveEmpty(rules), sortsKeys: true);
    }

    /// <summary>The rule set with each rule's kind and mode. Node's serializers skip a rule that lacks them.</summary>
    public static string? WithDefaults(string? ruleSet)
    {
        if (Parse(ruleSet) is not { } rules)
        {
            return null;
        }

        RulesOf(rules).ForEach(AddDefaults);
        return JsonText.Print(rules, sortsKeys: true);
    }

    /// <summary>The name of the first rule that serializers run before they write; null if there is none.</summary>
    public static string? WriteRuleIn(string? ruleSet) =>
        EnabledIn(ruleSet)
            .Where(rule => JsonText.StringOf(rule["mode"]) is not ("READ" or "UPGRADE" or "DOWNGRADE" or "UPDOWN"))
            .Select(NameOf)
            .FirstOrDefault();

    /// <summary>The name of a rule for records that is on in a rule set, and off or missing in the latest; else null.</summary>
    public static string? RuleSwitchedOn(string? ruleSet, string? latest) =>
        ruleSet is null
            ? null
            : EnabledIn(ruleSet)
                .Where(rule => rule.Parent!.GetPropertyName() != "migrationRules")
                .Select(NameOf)
                .Except(EnabledIn(latest).Select(NameOf))
                .FirstOrDefault();

    /// <summary>Whether a request has the latest's metadata, and each rule that is on there as it is.</summary>
    public static bool Keeps(SchemaRequest request, StoredSchema latest) =>
        MeaningOf(request.Metadata, null) == MeaningOf(latest.Metadata, null)
        && !EnabledIn(latest.RuleSet).Select(TextOf).Except(EnabledIn(request.RuleSet).Select(TextOf)).Any();

    /// <summary>Whether a value is one that clients write for what is not set.</summary>
    public static bool IsEmpty(JsonNode? value) =>
        value is null or JsonObject { Count: 0 } or JsonArray { Count: 0 } || JsonText.StringOf(value) == "";

    public static JsonObject? Parse(string? text) =>
        text is null ? null : JsonText.Parse(text, Budget.ToParse()) as JsonObject;

    private static JsonObject? PropertiesOf(JsonObject? metadata) => metadata?["properties"] as JsonObject;

    private static List<JsonObject> RulesOf(JsonObject ruleSet) =>
        [.. ruleSet.SelectMany(phase => phase.Value as JsonArray ?? []).OfType<JsonObject>()];

    private static IEnumerable<JsonObject> EnabledIn(string? ruleSet) =>
        Parse(ruleSet) is { } rules && JsonText.StringOf(rules["enableAt"]) != "NONE"
            ? RulesOf(rules).Where(rule => JsonText.KindOf(rule["disabled"]) != JsonValueKind.True)
            : [];

    private static string NameOf(JsonObject rule) => JsonText.StringOf(rule["name"]) ?? "";

    private static string TextOf(JsonObject rule)
    {
        Normalize(rule);
        return JsonText.Print(rule, sortsKeys: true);
    }

    private static void Normalize(JsonObject rule)
    {
        SortSet(rule, "tags");
        AddDefaults(rule);
        rule["disabled"] ??= false;
        RemoveEmpty(rule);
    }

    private static void AddDefaults(JsonObject rule)
    {
        foreach (var (field, usual) in new[] { ("kind", "TRANSFORM"), ("mode", "WRITEREAD") })
        {
            if (IsEmpty(rule[field]))
            {
                rule[field] = usual;
            }
        }
    }

    private static void SortSet(JsonObject owner, string key)
    {
        if (owner[key] is JsonArray items)
        {
            owner[key] = new JsonArray([
                .. items.OrderBy(JsonText.StringOf, StringComparer.Ordinal).Select(item => item?.DeepClone()),
            ]);
        }
    }

    private static JsonObject RemoveEmpty(JsonObject members)
    {
        members.Where(member => IsEmpty(member.Value)).ToList().ForEach(member => members.Remove(member.Key));
        return members;
    }
}
