using System.Text.Json;
using System.Text.Json.Nodes;
using FlyMQ.Registry.Routes;
using FlyMQ.Schemas;

namespace FlyMQ.Registry.Store;

/// <summary>
/// Finds what is mistyped in the <c>metadata</c> and the <c>ruleSet</c> of a request. Serializers skip what they do not
/// know, so such a rule would mask nothing. Each method returns the first mistake with its field, or null. Pure.
/// </summary>
internal static class AttachmentMistakes
{
    private static readonly Check Text = Is("a string", JsonValueKind.String),
        Texts = ListOf(Text),
        // Clients differ in whether they quote a number or a truth value.
        Settings = MapOf(
            Is("a string", JsonValueKind.String, JsonValueKind.Number, JsonValueKind.True, JsonValueKind.False)
        ),
        WritingRules = ListOf(RuleWith("WRITE", "READ", "WRITEREAD")),
        Metadata = ObjectOf(
            new()
            {
                ["tags"] = MapOf(Texts),
                ["properties"] = Settings,
                ["sensitive"] = Texts,
            }
        ),
        RuleSet = ObjectOf(
            new()
            {
                ["domainRules"] = WritingRules,
                ["encodingRules"] = WritingRules,
                ["migrationRules"] = ListOf(RuleWith("UPGRADE", "DOWNGRADE", "UPDOWN")),
                ["enableAt"] = OneOf("ALL", "CLIENT", "GATEWAY", "SERVER", "NONE"),
            }
        );

    private delegate string? Check(string path, JsonNode? value);

    /// <summary>It parses.</summary>
    public static string? In(SchemaRequest request) =>
        Optional(Metadata, "metadata", Attachments.Parse(request.Metadata))
        ?? Optional(RuleSet, "ruleSet", Attachments.Parse(request.RuleSet));

    /// <summary>A body may have fields that are not known, but none that is meant to be one of these two.</summary>
    public static string? InBody(JsonObject body) =>
        body.Where(member => member.Key is not ("metadata" or "ruleSet") && !Attachments.IsEmpty(member.Value))
            .Select(member =>
                MeantBy(member.Key, member.Value) is { } meant
                    ? $"The field {SchemaException.Quote(member.Key)} is not known. {meant}"
                    : null
            )
            .FirstOrDefault(mistake => mistake is not null);

    private static string? MeantBy(string name, JsonNode? value) =>
        name switch
        {
            _ when NamesRules(name) || (value is JsonObject inner && inner.Any(member => NamesRules(member.Key))) =>
                "Rules belong in \"ruleSet\", as in {\"ruleSet\": {\"domainRules\": […]}}.",
            _ when name.StartsWith("meta", StringComparison.OrdinalIgnoreCase) => "Did you mean \"metadata\"?",
            _ => null,
        };

    private static bool NamesRules(string name) => name.Contains("rule", StringComparison.OrdinalIgnoreCase);

    private static Check RuleWith(params string[] modes)
    {
        var fields = ObjectOf(
            new()
            {
                ["name"] = Text,
                ["doc"] = Text,
                ["kind"] = OneOf("TRANSFORM", "CONDITION"),
                ["mode"] = OneOf(modes),
                ["type"] = Text,
                ["tags"] = Texts,
                ["params"] = Settings,
                ["expr"] = Text,
                ["onSuccess"] = Text,
                ["onFailure"] = Text,
                ["disabled"] = Is("true or false", JsonValueKind.True, JsonValueKind.False),
            }
        );
        return (path, rule) => fields(path, rule) ?? Text($"{path}.name", rule!["name"]);
    }

    private static Check ObjectOf(OrderedDictionary<string, Check> fields) =>
        (path, value) => InMembers(path, value, (name, member) => fields.TryGetValue(name, out var check)
                    ? Optional(check, $"{path}.{name}", member)
                : Attachments.IsEmpty(member) ? null
                : $"The field {SchemaException.Quote(name)} of {path} is not known; accepted: {string.Join(", ", fields.Keys)}.");

    private static Check MapOf(Check check) =>
        (path, value) =>
            InMembers(path, value, (name, member) => Optional(check, $"{path}[{SchemaException.Quote(name)}]", member));

    private static string? InMembers(string path, JsonNode? value, Check ofMember) =>
        value is JsonObject members
            ? members.Select(member => ofMember(member.Key, member.Value)).FirstOrDefault(found => found is not null)
            : HasToBe(path, "an object");

    private static Check ListOf(Check check) =>
        (path, value) =>
            value is JsonArray items
                ? items.Select((item, i) => check($"{path}[{i}]", item)).FirstOrDefault(found => found is not null)
                : HasToBe(path, "a list");

    private static Check OneOf(params string[] accepted) =>
        (path, value) =>
            accepted.Contains(JsonText.StringOf(value)) ? null : HasToBe(path, $"one of {string.Join(", ", accepted)}");

    private static Check Is(string what, params JsonValueKind[] kinds) =>
        (path, value) => kinds.Contains(JsonText.KindOf(value)) ? null : HasToBe(path, what);

    private static string? Optional(Check check, string path, JsonNode? value) =>
        Attachments.IsEmpty(value) ? null : check(path, value);

    private static string HasToBe(string path, string what) => $"The field {path} has to be {what}.";
}
