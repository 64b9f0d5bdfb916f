using System.CommandLine;
using FlyMQ.Admin.Contracts;
using FlyMQ.Cli.Connections;
using FlyMQ.Cli.Output;
using FlyMQ.Cli.Parsing;

namespace FlyMQ.Cli.Commands;

/// <summary><c>flymq-cli acls</c>.</summary>
internal static class AclCommands
{
    private const string TopicType = "Topic",
        GroupType = "Group",
        ClusterType = "Cluster",
        TransactionType = "TransactionalId";

    private static readonly Option<string?> Principal = Inputs.Text(
        "--principal",
        "name",
        "The user: anna, User:anna or 'User:*'."
    );
    private static readonly Option<string[]> Topics = Inputs.Texts("--topic", "name", "A topic, or '*'.");
    private static readonly Option<string[]> Groups = Inputs.Texts("--group", "name", "A group, or '*'.");
    private static readonly Option<string[]> Transactions = Inputs.Texts(
        "--transactional-id",
        "name",
        "A transactional id, or '*'."
    );
    private static readonly Option<bool> Cluster = Inputs.Flag("--cluster", "The cluster.");
    private static readonly Option<bool> Prefixed = Inputs.Flag("--prefixed", "The names are beginnings of names.");
    private static readonly Option<string[]> Operations = Inputs.Texts(
        "--operation",
        "name",
        "Read, Write, Create, Delete, Alter, Describe, DescribeConfigs, AlterConfigs or All."
    );
    private static readonly Option<bool> Deny = Inputs.Flag("--deny", "A rule that denies.");
    private static readonly Option<string?> Host = Inputs.Text("--host", "address", "The client's address or network.");

    private static readonly Symbol[] Parts =
    [
        Principal,
        Topics,
        Groups,
        Transactions,
        Cluster,
        Prefixed,
        Operations,
        Deny,
        Host,
    ];

    public static Command Create() => new("acls", "Access rules.") { List(), Add(), Delete() };

    private static ApiCommand List() =>
        new("list", "Lists the rules that have all the given parts.", Parts, async run =>
        {
            List<AclInfo> rules = [];
            foreach (var filter in FiltersOf(run, isExact: false))
            {
                rules.AddRange(await run.Api.ListAsync<AclInfo>(filter));
            }

            run.Show(Answer.Of(rules, RuleGrid, "No rule was found. See: flymq-cli acls add --help"));
        });

    private static ApiCommand Add()
    {
        var producer = Inputs.Flag(
            "--producer",
            "Write, Describe and Create on the topics; Write and Describe on the transactional ids."
        );
        var consumer = Inputs.Flag("--consumer", "Read and Describe on the topics; Read on the groups.");
        return new(
            "add",
            "Adds a rule for each resource and operation.",
            [.. Parts, producer, consumer, Inputs.DryRun],
            async run =>
            {
                const string Example =
                    "For example: flymq-cli acls add --principal anna --consumer --topic orders --group billing";
                var principal = PrincipalOf(run) ?? throw new IOException($"Name the user with --principal. {Example}");
                List<AclInfo> rules = [];
                foreach (var (type, name) in ResourcesOf(run))
                {
                    string[] operations =
                    [
                        .. run.All(Operations),
                        .. run.Get(producer) ? ProducerOperations(type) : [],
                        .. run.Get(consumer) ? ConsumerOperations(type) : [],
                    ];
                    if (operations.Length == 0)
                    {
                        throw new IOException($"Name an --operation for {type}:{name}. {Example}");
                    }

                    var pattern = run.Get(Prefixed) && type != ClusterType ? "Prefixed" : "Literal";
                    var permission = run.Get(Deny) ? "Deny" : "Allow";
                    rules.AddRange(
                        operations
                            .Distinct()
                            .Select(o => new AclInfo(
                                principal,
                                type,
                                name,
                                o,
                                pattern,
                                permission,
                                run.Get(Host) ?? "*"
                            ))
                    );
                }

                if (rules.Count == 0)
                {
                    throw new IOException(
                        $"Name a --topic, a --group, a --transactional-id or the --cluster. {Example}"
                    );
                }

                await run.ChangeAsync(async dry =>
                    AnswerOf(
                        await run.Api.SendAsync<AclChange>(
                            HttpMethod.Post,
                            new ApiPath("acls").With("dry_run", dry),
                            Json.Of(new CreateAcls(rules))
                        ),
                        dry ? "Would add" : "Added"
                    )
                );
            }
        );
    }

    private static ApiCommand Delete() =>
        new(
            "delete",
            "Deletes matching rules. With a resource, prefixed rules need --prefixed and denying rules --deny, as in add.",
            [.. Parts, Inputs.Yes, Inputs.DryRun],
            run =>
            {
                var filters = FiltersOf(run, isExact: ResourcesOf(run).Length > 0);
                if (filters is [{ Text: "acls" }])
                {
                    throw new IOException("Say which rules to delete, for example with --principal or --topic.");
                }

                return run.ChangeAsync(
                    async dry =>
                    {
                        List<AclInfo> rules = [];
                        foreach (var filter in filters)
                        {
                            rules.AddRange(
                                (
                                    await run.Api.SendAsync<AclChange>(HttpMethod.Delete, filter.With("dry_run", dry))
                                ).Acls
                            );
                        }

                        return rules.Count > 0
                            ? AnswerOf(new AclChange(dry, rules), dry ? "Would delete" : "Deleted")
                            : throw new IOException("No rule has all of these parts. See: flymq-cli acls list");
                    },
                    "Delete these rules"
                );
            }
        );

    private static string[] ProducerOperations(string type) =>
        type switch
        {
            TopicType => ["Write", "Describe", "Create"],
            TransactionType => ["Write", "Describe"],
            _ => [],
        };

    private static string[] ConsumerOperations(string type) =>
        type switch
        {
            TopicType => ["Read", "Describe"],
            GroupType => ["Read"],
            _ => [],
        };

    private static string? PrincipalOf(Invocation run) =>
        run.Get(Principal) is { } name ? (name.Contains(':') ? name : $"User:{name}") : null;

    private static (string Type, string Name)[] ResourcesOf(Invocation run) =>
        [
            .. run.All(Topics).Distinct().Select(name => (TopicType, name)),
            .. run.All(Groups).Distinct().Select(name => (GroupType, name)),
            .. run.All(Transactions).Distinct().Select(name => (TransactionType, name)),
            .. run.Get(Cluster) ? [(ClusterType, "kafka-cluster")] : Array.Empty<(string, string)>(),
        ];

    // A filter of the API has one resource and one operation at most.
    private static ApiPath[] FiltersOf(Invocation run, bool isExact)
    {
        var common = new ApiPath("acls")
            .With("principal", PrincipalOf(run))
            .With("host", run.Get(Host))
            .With(
                "pattern_type",
                run.Get(Prefixed) ? "Prefixed"
                    : isExact ? "Literal"
                    : null
            )
            .With(
                "permission",
                run.Get(Deny) ? "Deny"
                    : isExact ? "Allow"
                    : null
            );
        return
        [
            .. ResourcesOf(run)
                .Select(resource => common.With("resource_type", resource.Type).With("resource_name", resource.Name))
                .DefaultIfEmpty(common)
                .SelectMany(path =>
                    run.All(Operations).Distinct().Select(o => path.With("operation", o)).DefaultIfEmpty(path)
                ),
        ];
    }

    private static Answer AnswerOf(AclChange change, string verb)
    {
        var grid = RuleGrid(change.Acls);
        var made = $"{verb} {Words.Count(change.Acls.Count - change.Existing, "rule")}.";
        var existing = $"{Words.Count(change.Existing, "rule")} {(change.Existing == 1 ? "exists" : "exist")} already.";
        var summary =
            change.Unchanged ? $"{existing} {Understood.NoChange}"
            : change.Existing > 0 ? $"{made} {existing}"
            : made;
        return new Answer(Json.Of(change), grid, new Report().Line(summary).TableIfAny(grid));
    }

    private static Grid RuleGrid(IEnumerable<AclInfo> rules) =>
        Grid.Of(
            rules,
            ("principal", r => r.Principal),
            ("permission", r => ((Cell)r.Permission).In(r.Permission == "Deny" ? Tone.Bad : Tone.Plain)),
            ("operation", r => r.Operation),
            ("type", r => r.ResourceType),
            ("name", r => r.ResourceName),
            ("pattern", r => r.PatternType),
            ("host", r => r.Host)
        );
}
