using FlyMQ.Records;

namespace FlyMQ.Metadata.Configs;

/// <summary>The keys by which a topic has its records checked. Kafka lacks them, so its requests list one only where it is set.</summary>
public static class SchemaConfigs
{
    private const string Payload = "flymq.schema.validation.payload";
    private const string Package = "io.confluent.kafka.serializers.subject.";

    public static ConfigKey[] Keys { get; } =
    [
        .. KeysOf("key"),
        .. KeysOf("value"),
        new(
            Payload,
            ConfigType.Boolean,
            "false",
            ConfigRule.Any,
            "Whether each key and value whose id is checked also has to fit its schema. By itself it checks the values."
        )
        {
            IsListedOnlyIfSet = true,
        },
    ];

    /// <summary>Null for a topic that asks for no check.</summary>
    /// <param name="valueOf">Gives the value that holds for a key.</param>
    public static SchemaValidation? Read(Func<string, string> valueOf)
    {
        var (keys, values, payloads) = (IsOn(Check("key")), IsOn(Check("value")), IsOn(Payload));
        return keys || values || payloads
            ? new(keys ? StrategyOf("key") : null, values || !keys ? StrategyOf("value") : null, payloads)
            : null;

        bool IsOn(string key) => bool.Parse(valueOf(key));

        SubjectStrategy StrategyOf(string part) =>
            Enum.Parse<SubjectStrategy>(valueOf(Strategy(part))[Package.Length..]);
    }

    /// <summary>Null for a topic that asks for no check. These keys have no default in a broker's configuration.</summary>
    public static SchemaValidation? Of(TopicImage topic) =>
        Read(name => topic.Configs.GetValueOrDefault(name) ?? Keys.First(key => key.Name == name).Default!);

    private static string Check(string part) => $"confluent.{part}.schema.validation";

    private static string Strategy(string part) => $"confluent.{part}.subject.name.strategy";

    private static ConfigKey[] KeysOf(string part) =>
        [
            new(
                Check(part),
                ConfigType.Boolean,
                "false",
                ConfigRule.Any,
                $"Whether each {part} that is not null has to name a schema of its subject in the registry. Others are refused with INVALID_RECORD."
            )
            {
                IsListedOnlyIfSet = true,
            },
            new(
                Strategy(part),
                ConfigType.String,
                Package + SubjectStrategy.TopicNameStrategy,
                ConfigRule.OneOf([.. Enum.GetNames<SubjectStrategy>().Select(name => Package + name)]),
                $"The subject for that check: TOPIC-{part}, the record's full name, or the topic with a hyphen and that name."
            )
            {
                IsListedOnlyIfSet = true,
            },
        ];
}
