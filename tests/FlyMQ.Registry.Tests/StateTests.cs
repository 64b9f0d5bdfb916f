using System.Collections.Immutable;
using FlyMQ.Broker.Limits;
using FlyMQ.Metadata;
using FlyMQ.Metadata.Commands;
using FlyMQ.Metadata.Encoding;
using FlyMQ.Metadata.Schemas;
using FlyMQ.Protocol;
using FlyMQ.Registry.Routes;
using FlyMQ.Registry.Store;
using FlyMQ.Schemas;
using FlyMQ.Security.Audit;

namespace FlyMQ.Registry.Tests;

/// <summary>The registry's commands in the state machine, and its stored bytes.</summary>
public sealed class StateTests
{
    private static readonly ImmutableSortedDictionary<string, string> NoLevel = ClusterImage.NoConfigs.Add(
        "compatibilityLevel",
        "NONE"
    );

    private ClusterImage _image = ClusterImage.Empty;
    private int _commands;

    private SchemaImage Schemas => _image.Schemas;

    [Fact]
    public void A_command_whose_subject_or_settings_have_changed_is_judged_again()
    {
        var (late, elsewhere, latest) = (
            Register("a", 1, SchemaOf(2)),
            Register("b", 1, SchemaOf(2)),
            Register("c", 1, SchemaOf(3))
        );

        Assert.Equal(1, Apply(Register("a", 1, SchemaOf(1))).Value);
        Assert.Equal(SchemaCommand.Outdated, Apply(late with { Number = 2 }).Error);
        Assert.Equal(2, Apply(elsewhere).Value);
        Apply(new SetSchemaSettings(NextId(), Basis(null), NoLevel));
        Assert.Equal(SchemaCommand.Outdated, Apply(latest).Error);
        Assert.Equal(3, Schemas.NextId);
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void Of_a_deletion_and_a_reference_that_race_only_the_first_takes_effect(bool deletesFirst)
    {
        Apply(Register("a", 1, SchemaOf(1)));
        SchemaCommand[] both =
        [
            Delete("a", 1, isPermanent: false),
            Register("b", 1, SchemaOf(2, new StoredReference("n", new("a", 1), SchemaOf(1).Fingerprint))),
        ];

        Assert.Equal(
            [ErrorCode.None, SchemaCommand.Outdated],
            (deletesFirst ? both : Enumerable.Reverse(both)).Select(command => Apply(command).Error)
        );
    }

    [Fact]
    public void A_full_registry_takes_nothing_new_and_still_deletes()
    {
        Apply(Register("a", 1, SchemaOf(1)));
        var bound = Schemas.Bytes - 1;

        Assert.Equal(
            SchemaCommand.Full,
            Apply(Register("a", 2, SchemaOf(2)) with { Basis = Basis("a") with { MaxBytes = bound } }).Error
        );
        Assert.True(
            Apply(Delete("a", 1, isPermanent: false) with { Basis = Basis("a") with { MaxBytes = bound } }).IsOk
        );
        Assert.True(
            Apply(Delete("a", 1, isPermanent: true) with { Basis = Basis("a") with { MaxBytes = bound } }).IsOk
        );
        Assert.Equal((0, 2), (Schemas.Bytes, Schemas.NextId));
    }

    [Fact]
    public void Schemas_and_configurations_share_one_bound()
    {
        Apply(Register("a", 1, SchemaOf(1)));
        var limits = ImageLimits.Plenty with { ConfigBytes = Schemas.Bytes + 100 };

        Assert.Equal(SchemaCommand.Full, Apply(Register("a", 2, SchemaOf(2)) with { Limits = limits }).Error);
        Assert.NotNull(limits.RefusalOfConfigs(_image, ConfigResource.AllBrokers, NoLevel));
        Assert.Null(limits.RefusalOfConfigs(ClusterImage.Empty, ConfigResource.AllBrokers, NoLevel));
    }

    [Fact]
    public void An_import_gives_a_deleted_id_only_to_the_schema_that_had_it()
    {
        Apply(Register("a", 1, SchemaOf(1)));
        Apply(Delete("a", 1, isPermanent: true));
        _image = ImageCodec.Decode(ImageCodec.Encode(_image).Span);

        Assert.Equal(SchemaCommand.Outdated, Apply(Register("b", 1, SchemaOf(2)) with { ImportedId = 1 }).Error);
        Assert.Equal(1, Apply(Register("b", 1, SchemaOf(1)) with { ImportedId = 1 }).Value);
    }

    [Fact]
    public void An_import_gets_no_id_below_those_whose_deletion_is_remembered()
    {
        var retired = Enumerable
            .Range(1, RetiredIds.Limit + 2)
            .Aggregate(RetiredIds.None, (all, i) => all.With(10 * i, SchemaOf(i).Fingerprint));
        _image = ImageCodec.Decode(
            ImageCodec.Encode(_image with { Schemas = Schemas with { Retired = retired } }).Span
        );

        Assert.Equal(RetiredIds.Limit, Schemas.Retired.Fingerprints.Count);
        int[] ids = [10, 15, 20, 21, 30];
        Assert.Equal([21], ids.Where(id => Apply(Register($"s{id}", 1, SchemaOf(1)) with { ImportedId = id }).IsOk));
    }

    [Fact]
    public void No_id_follows_the_greatest()
    {
        Assert.True(Apply(Register("a", 1, SchemaOf(1)) with { ImportedId = int.MaxValue }).IsOk);

        Assert.Equal(SchemaCommand.Full, Apply(Register("a", 2, SchemaOf(2))).Error);
    }

    [Theory]
    [InlineData(MetadataVersions.ChangingNodes, 1)]
    [InlineData(MetadataVersions.Latest, 1_000_001)]
    public void A_recovered_cluster_skips_the_ids_that_the_lost_nodes_may_have_given(short level, long next)
    {
        Apply(new FinalizeMetadataVersion(NextId(), level));

        Apply(new RecoverCluster(NextId(), Survivor: 1, Lost: [2, 3], Alone: false));

        Assert.Equal(next, ImageCodec.Decode(ImageCodec.Encode(_image).Span).Schemas.NextId);
    }

    [Fact]
    [Trait("scaled", "schemas")]
    public void Late_commands_and_snapshots_give_no_id_twice_and_leave_no_reference_without_its_target()
    {
        for (var seed = 0; seed < TestSize.Of(10, 1000); seed++)
        {
            var (random, waiting, given) = (new Random(seed), new List<SchemaCommand>(), new Dictionary<long, Guid>());
            var snapshotted = _image = ClusterImage.Empty;
            for (var step = 0; step < 300; step++)
            {
                waiting.Add(RandomCommand(random));
                var command = waiting[^random.Next(1, Math.Min(waiting.Count, 3) + 1)];
                var isNew = _image.Recent.Find(command.Id) is null;
                var result = Apply(command);
                snapshotted = MetadataStateMachine
                    .Apply(
                        random.Next(20) == 0 ? ImageCodec.Decode(ImageCodec.Encode(snapshotted).Span) : snapshotted,
                        command
                    )
                    .Image;
                if (isNew && result.IsOk && command is RegisterSchema { Schema.Fingerprint: var fingerprint })
                {
                    given.TryAdd(result.Value, fingerprint);
                    Assert.Equal(given[result.Value], fingerprint);
                }

                Assert.All(Schemas.Schemas.Values.SelectMany(schema => schema.References), one =>
                    Assert.Equal(one.Fingerprint, Schemas.Schemas[Schemas.VersionOrNull(one.Target)!.Id].Fingerprint)
                );
                Assert.Equal(
                    Schemas.Schemas.Keys,
                    Schemas
                        .Subjects.Values.SelectMany(subject => subject.Versions.Values, (_, version) => version.Id)
                        .Distinct()
                        .Order()
                );
            }

            Assert.InRange(given.Count, 10, 300);
            Assert.Equal(ImageCodec.Encode(_image).ToArray(), ImageCodec.Encode(snapshotted).ToArray());
            Assert.Equal(Schemas.Bytes, snapshotted.Schemas.Bytes);
            Assert.InRange(
                ImageCodec.Encode(_image).Length
                    - ImageCodec.Encode(_image with { Schemas = SchemaImage.Empty }).Length,
                0,
                Schemas.Bytes + 30 + (25 * Schemas.Retired.Fingerprints.Count)
            );
        }
    }

    /// <summary>Stored folders have these bytes, and a later release has to read them. EncodingTests has the commands.</summary>
    [Fact]
    public void A_snapshot_keeps_its_bytes()
    {
        var schema = SchemaOf(2, new StoredReference("n", new("a", 1), SchemaOf(1).Fingerprint));
        Apply(Register("a", 1, SchemaOf(1)));
        Apply(Register("b", 4, schema with { Metadata = "{}", RuleSet = "[]" }) with { ImportedId = 9 });
        Apply(Delete("b", 4, isPermanent: false));
        Apply(new SetSchemaSettings(NextId(), Basis("b"), NoLevel));
        var snapshot = new MetadataWriter();

        SchemaCodec.Write(snapshot, Schemas);

        Assert.Equal(
            "140000023C00000002370000000100000001000100000000000000000000000000010002000000000000000000000000"
                + "00010003000000000000000000000A010100000059000000125400000001000000020001000000000000000000000000"
                + "0002000200000000000000000000000000020003000000000000000000000A01020115000000026E0261020000000100"
                + "0200000000000000000000037B7D035B5D020C0000000261020001030000000202002800000002620801180000001363"
                + "6F6D7061746962696C6974794C6576656C054E4F4E450103000000081201",
            Convert.ToHexString(snapshot.Written.Span)
        );
        var withRetired = new MetadataWriter();
        SchemaCodec.Write(
            withRetired,
            Schemas with
            {
                Retired = RetiredIds.None.With(5, SchemaOf(5).Fingerprint) with { Floor = 3 },
            }
        );
        Assert.Equal(
            "0601110000000A00000005000200000000000000000000",
            Convert.ToHexString(withRetired.Written.Span[snapshot.Written.Length..])
        );
    }

    [Theory]
    [InlineData(
        "AVRO",
        "{ \"type\": \"int\", \"b\": 1, \"a\": 2 }",
        "1 85eb705b0f4ce75fe10a63e913254e59 e2688a796475c8f936ea2e8406a2e24e a5aaebccaeb48afa82bfccf6f4c1e09d"
    )]
    [InlineData(
        "JSON",
        "{ \"type\": \"null\", \"title\": \"é\" }",
        "2 893f2587dae2cfe793012d9143666eb5 471352323a2f6b0849707dcfbbc1f070 4add39ad3660c4d45ad93d184fe63d81"
    )]
    [InlineData(
        "PROTOBUF",
        "message M { optional M b = 2; optional int32 a = 1; }",
        "3 671f0092ee391a7801ad038b8739ecb7 c3c63aa3e4702aa733654122968ebea6 7447eb134b2cfdc6a37bd78de8316393"
    )]
    public void A_schema_keeps_its_hashes(string type, string text, string hashes)
    {
        var schema = Candidate
            .Of(
                SchemaImage.Empty,
                new SchemaRequest(SchemaFormats.Parse(type)!.Value, text),
                [],
                normalize: false,
                isImport: false
            )
            .Schema;

        Assert.Equal(hashes, $"{schema.Format} {schema.Guid:N} {schema.Fingerprint:N} {schema.NormalFingerprint:N}");
    }

    private static StoredSchema SchemaOf(int number, params StoredReference[] references) =>
        new()
        {
            Format = 1,
            Guid = new Guid(number, 1, 0, new byte[8]),
            Fingerprint = new Guid(number, 2, 0, new byte[8]),
            NormalFingerprint = new Guid(number, 3, 0, new byte[8]),
            TextBytes = 5,
            Compressed = [(byte)number],
            References = [.. references],
        };

    private SchemaCommand RandomCommand(Random random)
    {
        var (subject, target) = ($"s{random.Next(4)}", new SubjectVersion($"s{random.Next(4)}", random.Next(1, 4)));
        var next = Schemas.SubjectOf(subject).Versions.Keys.LastOrDefault() + 1;
        return random.Next(8) switch
        {
            0 => new SetSchemaSettings(
                NextId(),
                Basis(random.Next(4) == 0 ? null : subject),
                random.Next(2) == 0 ? NoLevel : NoLevel.Clear()
            ),
            1 or 2 or 3 => Delete(subject, random.Next(1, next + 1), isPermanent: random.Next(3) > 0),
            4 when Schemas.VersionOrNull(target) is { } version => Register(
                subject,
                next,
                SchemaOf(100 + _commands, new StoredReference("n", target, Schemas.Schemas[version.Id].Fingerprint))
            ),
            5 => Register(subject, next, SchemaOf(random.Next(30))) with
            {
                ImportedId = random.Next(1, (int)Schemas.NextId + 3),
            },
            _ => Register(subject, next, SchemaOf(random.Next(30))),
        };
    }

    private Guid NextId() => new(++_commands, 0, 0, new byte[8]);

    private SchemaBasis Basis(string? subject) => SchemaBasis.Of(Schemas, subject, SchemaImage.PlentyBytes);

    private RegisterSchema Register(string subject, int number, StoredSchema schema) =>
        new(NextId(), Basis(subject), number, schema, ImportedId: null);

    private DeleteSchemas Delete(string subject, int number, bool isPermanent) =>
        new(NextId(), Basis(subject), [number], isPermanent);

    private CommandResult Apply(MetadataCommand command)
    {
        (_image, var result) = MetadataStateMachine.Apply(_image, CommandCodec.Decode(CommandCodec.Encode(command)));
        return result;
    }
}
