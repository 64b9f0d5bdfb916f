using System.Collections.Immutable;
using System.Security.Cryptography;
using FlyMQ.Metadata.Acls;
using FlyMQ.Metadata.Commands;
using FlyMQ.Metadata.Encoding;
using FlyMQ.Metadata.Mirrors;
using FlyMQ.Metadata.Quotas;
using FlyMQ.Metadata.Schemas;
using FlyMQ.Metadata.Tiers;
using FlyMQ.Records;

namespace FlyMQ.Metadata.Tests.Encoding;

public sealed class EncodingTests
{
    private static readonly Guid A = new("00112233-4455-6677-8899-aabbccddeeff");
    private static readonly Guid B = new("ffeeddcc-bbaa-9988-7766-554433221100");

    private static readonly AclRule Rule = new(AclResourceType.Topic, "orders", AclPatternType.Prefixed, "User:a", "*", AclOperation.Write, AclPermission.Deny);

    /// <summary>One of each command, all fields set.</summary>
    private static readonly MetadataCommand[] Commands =
    [
        new InitializeCluster(A, B, ImmutableSortedDictionary<string, short>.Empty.Add("metadata.version", 29)),
        new RegisterBroker(A, 7, B, [new BrokerEndpoint("PLAINTEXT", "host", 9092, 0)], "rack-a", StartFenced: true),
        new ChangeBrokerState(A, 7, 300, Fenced: true, InControlledShutdown: true),
        new UnregisterBroker(A, 7),
        new FinalizeMetadataVersion(A, 34),
        new RecoverCluster(A, 1, [2, 3], Alone: true),
        new CreateTopics(A, [new NewTopic(B, "orders", IsInternal: true, [[1, 2], [2]], Some.Configs(("retention.ms", "5")))]),
        new DeleteTopics(A, [B]),
        new CreatePartitions(A, [new NewPartitions(B, 2, [[1, 300]])]),
        new AlterConfigs(A, [new ConfigChange(ConfigResource.Topic("orders"), true, [new ConfigEntryChange("k", ConfigOperation.Append, "v", "d")])]),
        new AllocateProducerIds(A, 7, 300) { TraceParent = "00-0af7651916cd43dd8448eb211c80319c-b7ad6b7169203331-01" },
        new AlterPartition(A, 7, 300, [new PartitionChange(B, 1, new LeaderEpoch(2), 3, [7, 8])]),
        new ElectLeaders(A, Unclean: true, [new TopicIdPartition(B, 1)]),
        new AlterScramCredentials(A, [new ScramChange("anna", ScramMechanism.Sha512, new ScramCredential(ScramMechanism.Sha512, 4096, [1], [2], [3])), new ScramChange("ben", ScramMechanism.Sha256, null)]),
        new CreateAcls(A, [Rule], 300),
        new DeleteAcls(A, [Rule]),
        new KeepAuditHead(A, 7, 300, "ab"),
        new AlterClientQuotas(A, [new QuotaChange(new QuotaEntity("anna", QuotaEntity.Default, null), [("producer_byte_rate", 1.5), ("consumer_byte_rate", null)])]),
        new ReassignPartitions(A, true, [new Reassignment(new TopicIdPartition(B, 1), [7, 8]), new Reassignment(new TopicIdPartition(B, 2), null)]),
        new WithdrawReplicas(A, 7, ReplicaTrouble.Lost, [new TopicIdPartition(B, 1)]),
        new ReportLogs(A, 7, 300, [new ReportedLog(new TopicIdPartition(B, 1), new LeaderEpoch(2), new LogReport(new Offset(3), new Offset(4), new Offset(5), new LeaderEpoch(6), IsOverdue: true))]),
        new DemoteBroker(A, 7, 300, IsDemoted: true),
        new ReplaceLeaders(A, [new LeaderReplacement(new TopicIdPartition(B, 1), new LeaderEpoch(2), 3)]),
        new AdvanceGeneration(A, 7, 300, new FolderGeneration(B, 5)),
        new RegisterSchema(A, new SchemaBasis("b", 1, 2, 300), 4, new StoredSchema
        {
            Format = 1, Guid = A, Fingerprint = B, NormalFingerprint = A, TextBytes = 5, Compressed = [7], References = [new("n", new("a", 1), B)], Metadata = "{}", RuleSet = "[]",
        }, ImportedId: 9),
        new DeleteSchemas(A, new SchemaBasis("b", 1, 2, 300), [4], IsPermanent: true),
        new SetSchemaSettings(A, new SchemaBasis(null, 1, 2, 300), Some.Configs(("mode", "IMPORT"))),
        new CreateMirror(A, B, "old", "source", new("kafka:9092", [1], "o.*") { GroupPattern = "g", CopiesAcls = true, CopiesQuotas = true, IsPaused = true, ThrottleBytesPerSecond = 300 }),
        new UpdateMirror(A, B, 3, new("kafka:9092", [1], "o.*")),
        new DeleteMirror(A, B),
        new CreateMirroredTopics(A, B, 300, [new(new NewTopic(B, "orders", IsInternal: false, [[1, 2]], Some.Configs(("retention.ms", "5"))), A)]),
        new GrowMirroredTopics(A, [new NewPartitions(B, 2, [[1, 300]])]),
        new PromoteMirroredTopics(A, B, [A], IsWhole: true),
        new ReportMirroredPartitions(A, [new(new(B, 1), new(2), new() { Stop = new(MirrorStopKind.LogCut, "cut"), Warning = "w", IsPromoted = true })]),
        new RetryMirroredTopics(A, B, ["orders"]),
        new CopyMirroredSchemas(A, B, [new(SchemaStepKind.Put, "b", new(4, 9, IsDeleted: true)) { Seen = 3 }, new(SchemaStepKind.Follow, "b") { Settings = Some.Configs(("mode", "IMPORT")) }], 300),
        new ReserveSchemaIds(A, 300),
        new CopyMirroredUsers(A, B, [new("a", [new(ScramMechanism.Sha256, 4096, [1], [2], [3])])]),
        new CopyMirroredQuotas(A, B, [new(new("a", null, null), [("k", 2)])]),
        new CopyMirroredAcls(A, B, [Rule], [], 300),
        new SaveMirroredTopics(A, B, IsProven: true, [new(B, [(1, 2, 3)])]),
        new MarkMirrorSource(A, B, new(A, 300)),
        new CommitTier(A, [new(new(B, 1), new(2), 3, new(4)) { Bytes = 5, Manifest = new(new(6, A), 7, new(8), new(9)) }, new(new(B, 2), new(2), 3, new(4))]),
        new ReserveCatalog(A, new(6, B), [new(7, A)]),
        new AnnounceCatalog(A, new(6, B), [new(7, A)]) { AtMs = 8 },
        new ExpireCatalogs(A, 6, 5),
        new FenceUploads(A),
        new RestoreTopic(A, new NewTopic(B, "new", IsInternal: false, [[1]], Some.Configs()), new("old/", A))
        {
            Foreign = new TopicImage(A, "orders", IsInternal: false, [], Some.Configs()) { Pointers = [new(1, 2) { Sources = [new("", B)] }] }, ForeignVersion = 300,
        },
        new ForgetSources(A, [new(B, 1)]),
        new DisownBucket(A),
        new ReportLosses(A, [new(new(B, 1), LossStage.Unmended, new(3), new(9), 4) { Suspects = [new(6, A)] }]),
        new HoldPartitions(A, [new(B, 1)]),
        new NoteInheritedConfigs(A, ClusterImage.NoConfigs.Add("k", "v")),
        new ChangeRetentionHolds(A, [new(new(B, 1), 3)]),
        new CloseTopics(A, [B], IsClosed: true),
        new RequestBackup(A, [new(B, 1)]),
        new ReportBackups(A, [new(new(B, 1), new(2), 3, BackupHoldup.Transaction)]),
        new EmptyTrash(A, [B]),
        new AdoptCatalog(A, new(6, B), [new(6, A)], [new(new(B, 1), new(2), new(3, 4) { Start = new(5) }, new(7))], [new(new(A, "t", false, [], Some.Configs()), 8)]),
    ];

    /// <summary>The bytes that release 0.1 wrote. Logs with them exist, so no entry may change. New entries may be added.</summary>
    private static readonly Dictionary<string, string> Golden = new()
    {
        ["InitializeCluster"] = "0113000000010100112233445566778899aabbccddeeff0027000000ffeeddccbbaa998877665544332211000112000000116d657461646174612e76657273696f6e3a",
        ["RegisterBroker"] = "0113000000020100112233445566778899aabbccddeeff00310000000effeeddccbbaa9988776655443322110001130000000a504c41494e5445585405686f7374888e0100077261636b2d6101",
        ["ChangeBrokerState"] = "0113000000030100112233445566778899aabbccddeeff00050000000ed8040101",
        ["UnregisterBroker"] = "0113000000040100112233445566778899aabbccddeeff00010000000e",
        ["FinalizeMetadataVersion"] = "01130000000d0100112233445566778899aabbccddeeff000100000044",
        ["RecoverCluster"] = "01130000000e0100112233445566778899aabbccddeeff00050000000202040601",
        ["CreateTopics"] = "0113000000050100112233445566778899aabbccddeeff003f000000013a000000ffeeddccbbaa99887766554433221100076f7264657273010203000000020204020000000104010f0000000d726574656e74696f6e2e6d730235",
        ["DeleteTopics"] = "0113000000060100112233445566778899aabbccddeeff00150000000110000000ffeeddccbbaa99887766554433221100",
        ["CreatePartitions"] = "0113000000070100112233445566778899aabbccddeeff001f000000011a000000ffeeddccbbaa998877665544332211000401040000000202d804",
        ["AlterConfigs"] = "0113000000080100112233445566778899aabbccddeeff001a000000011500000004076f7264657273010107000000026b0402760264",
        ["AllocateProducerIds"] = "014a000000090100112233445566778899aabbccddeeff3830302d30616637363531393136636434336464383434386562323131633830333139632d623761643662373136393230333333312d3031050000000ed804d00f",
        ["AlterPartition"] = "01130000000a0100112233445566778899aabbccddeeff001e0000000ed8040116000000ffeeddccbbaa99887766554433221100020406020e10",
        ["ElectLeaders"] = "01130000000b0100112233445566778899aabbccddeeff0017000000010111000000ffeeddccbbaa9988776655443322110002",
        ["AlterScramCredentials"] = "01130000000c0100112233445566778899aabbccddeeff0023000000021400000005616e6e61040109000000048040010101020103060000000462656e0200",
        ["CreateAcls"] = "0113000000140100112233445566778899aabbccddeeff001b000000011400000004076f72646572730807557365723a61022a0804d804",
        ["DeleteAcls"] = "0113000000150100112233445566778899aabbccddeeff0019000000011400000004076f72646572730807557365723a61022a0804",
        ["KeepAuditHead"] = "01130000001e0100112233445566778899aabbccddeeff00060000000ed804036162",
        ["AlterClientQuotas"] = "0113000000280100112233445566778899aabbccddeeff004d000000014800000005616e6e610100021c0000001370726f64756365725f627974655f7261746501000000000000f83f1c00000013636f6e73756d65725f627974655f72617465000000000000000000",
        ["ReassignPartitions"] = "0113000000100100112233445566778899aabbccddeeff0032000000010215000000ffeeddccbbaa998877665544332211000201020e1013000000ffeeddccbbaa99887766554433221100040000",
        ["WithdrawReplicas"] = "01130000000f0100112233445566778899aabbccddeeff00180000000e040111000000ffeeddccbbaa9988776655443322110002",
        ["ReportLogs"] = "0113000000110100112233445566778899aabbccddeeff001f0000000ed8040117000000ffeeddccbbaa99887766554433221100020406080a0c01",
        ["DemoteBroker"] = "0113000000120100112233445566778899aabbccddeeff00040000000ed80401",
        ["ReplaceLeaders"] = "0113000000130100112233445566778899aabbccddeeff00180000000113000000ffeeddccbbaa99887766554433221100020406",
        ["AdvanceGeneration"] = "0113000000160100112233445566778899aabbccddeeff00140000000ed804ffeeddccbbaa998877665544332211000a",
        ["RegisterSchema"] = "0113000000320100112233445566778899aabbccddeeff00640000000600000002620204d80408540000000100112233445566778899aabbccddeeffffeeddccbbaa9988776655443322110000112233445566778899aabbccddeeff0a01070115000000026e026102ffeeddccbbaa99887766554433221100037b7d035b5d12",
        ["DeleteSchemas"] = "0113000000330100112233445566778899aabbccddeeff000d0000000600000002620204d804010801",
        ["SetSchemaSettings"] = "0113000000340100112233445566778899aabbccddeeff001a00000005000000000204d804010c000000056d6f646507494d504f5254",
        ["CreateMirror"] = "0113000000460100112233445566778899aabbccddeeff0037000000ffeeddccbbaa99887766554433221100046f6c6407736f75726365180000000b6b61666b613a393039320101046f2e2a0267010101d804",
        ["UpdateMirror"] = "0113000000470100112233445566778899aabbccddeeff002b000000ffeeddccbbaa9988776655443322110006160000000b6b61666b613a393039320101046f2e2a0000000000",
        ["DeleteMirror"] = "0113000000480100112233445566778899aabbccddeeff0010000000ffeeddccbbaa99887766554433221100",
        ["CreateMirroredTopics"] = "0113000000490100112233445566778899aabbccddeeff005f000000ffeeddccbbaa99887766554433221100d804014800000034000000ffeeddccbbaa99887766554433221100076f7264657273000103000000020204010f0000000d726574656e74696f6e2e6d73023500112233445566778899aabbccddeeff",
        ["GrowMirroredTopics"] = "01130000004a0100112233445566778899aabbccddeeff001f000000011a000000ffeeddccbbaa998877665544332211000401040000000202d804",
        ["PromoteMirroredTopics"] = "01130000004b0100112233445566778899aabbccddeeff0026000000ffeeddccbbaa99887766554433221100011000000000112233445566778899aabbccddeeff01",
        ["ReportMirroredPartitions"] = "01130000004c0100112233445566778899aabbccddeeff001f000000011a000000ffeeddccbbaa9988776655443322110002040204637574027701",
        ["RetryMirroredTopics"] = "01130000004d0100112233445566778899aabbccddeeff001c000000ffeeddccbbaa998877665544332211000107000000076f7264657273",
        ["CopyMirroredSchemas"] = "01130000005b0100112233445566778899aabbccddeeff003c000000ffeeddccbbaa99887766554433221100020c0000000602620600030000000812011500000002026200010c000000056d6f646507494d504f5254d804",
        ["ReserveSchemaIds"] = "01130000005c0100112233445566778899aabbccddeeff0002000000d804",
        ["CopyMirroredUsers"] = "01130000005f0100112233445566778899aabbccddeeff0025000000ffeeddccbbaa99887766554433221100011000000002610109000000028040010101020103",
        ["CopyMirroredQuotas"] = "0113000000600100112233445566778899aabbccddeeff0029000000ffeeddccbbaa99887766554433221100011400000002610000010b000000026b010000000000000040",
        ["CopyMirroredAcls"] = "01130000004f0100112233445566778899aabbccddeeff002c000000ffeeddccbbaa99887766554433221100011400000004076f72646572730807557365723a61022a080400d804",
        ["SaveMirroredTopics"] = "0113000000640100112233445566778899aabbccddeeff002e000000ffeeddccbbaa99887766554433221100010118000000ffeeddccbbaa998877665544332211000103000000020406",
        ["MarkMirrorSource"] = "0113000000650100112233445566778899aabbccddeeff0022000000ffeeddccbbaa9988776655443322110000112233445566778899aabbccddeeffd804",
        ["CommitTier"] = "01130000003c0100112233445566778899aabbccddeeff0051000000022f000000ffeeddccbbaa99887766554433221100020406080a160000000c00112233445566778899aabbccddeeff0e1012000019000000ffeeddccbbaa99887766554433221100040406080100000000",
        ["ReserveCatalog"] = "01130000003d0100112233445566778899aabbccddeeff00270000000cffeeddccbbaa9988776655443322110001110000000e00112233445566778899aabbccddeeff",
        ["AnnounceCatalog"] = "01130000003e0100112233445566778899aabbccddeeff00280000000cffeeddccbbaa9988776655443322110001110000000e00112233445566778899aabbccddeeff10",
        ["ExpireCatalogs"] = "0113000000500100112233445566778899aabbccddeeff00020000000c0a",
        ["FenceUploads"] = "01130000003f0100112233445566778899aabbccddeeff0000000000",
        ["RestoreTopic"] = "0113000000400100112233445566778899aabbccddeeff007f0000001d000000ffeeddccbbaa99887766554433221100046e657700010200000001020015000000056f6c642f00112233445566778899aabbccddeeffd8043f00000000112233445566778899aabbccddeeff076f72646572730000000120000000020400000000000000011100000001ffeeddccbbaa9988776655443322110000",
        ["ForgetSources"] = "0113000000410100112233445566778899aabbccddeeff00160000000111000000ffeeddccbbaa9988776655443322110002",
        ["DisownBucket"] = "0113000000520100112233445566778899aabbccddeeff0000000000",
        ["ReportLosses"] = "0113000000530100112233445566778899aabbccddeeff0030000000012b000000ffeeddccbbaa99887766554433221100020406120801110000000c00112233445566778899aabbccddeeff",
        ["HoldPartitions"] = "0113000000430100112233445566778899aabbccddeeff00160000000111000000ffeeddccbbaa9988776655443322110002",
        ["NoteInheritedConfigs"] = "0113000000560100112233445566778899aabbccddeeff00090000000104000000026b0276",
        ["ChangeRetentionHolds"] = "0113000000570100112233445566778899aabbccddeeff00170000000112000000ffeeddccbbaa998877665544332211000206",
        ["CloseTopics"] = "0113000000580100112233445566778899aabbccddeeff00160000000110000000ffeeddccbbaa9988776655443322110001",
        ["RequestBackup"] = "0113000000540100112233445566778899aabbccddeeff00160000000111000000ffeeddccbbaa9988776655443322110002",
        ["ReportBackups"] = "0113000000550100112233445566778899aabbccddeeff00190000000114000000ffeeddccbbaa9988776655443322110002040604",
        ["EmptyTrash"] = "0113000000440100112233445566778899aabbccddeeff00150000000110000000ffeeddccbbaa99887766554433221100",
        ["AdoptCatalog"] = "0113000000450100112233445566778899aabbccddeeff006b0000000cffeeddccbbaa9988776655443322110001110000000c00112233445566778899aabbccddeeff0120000000ffeeddccbbaa9988776655443322110002040900000006080a0000000000000e011a0000001500000000112233445566778899aabbccddeeff027400000010",
    };

    [Fact]
    public void Every_command_has_the_bytes_it_was_released_with_and_they_read_back()
    {
        var written = Commands.ToDictionary(c => c.GetType().Name, c => Convert.ToHexStringLower(CommandCodec.Encode(c).Span));
        Assert.Equal(Enum.GetNames<CommandType>().Order(), written.Keys.Order());
        Assert.Equal(
            string.Join('\n', Golden.Select(g => $"{g.Key} {g.Value}")),
            string.Join('\n', written.Select(w => $"{w.Key} {w.Value}")));
        foreach (var (name, hex) in Golden)
        {
            var read = CommandCodec.Decode(Convert.FromHexString(hex));
            Assert.Equal(name, read.GetType().Name);
            Assert.Equal(hex, Convert.ToHexStringLower(CommandCodec.Encode(read).Span));
        }
    }

    [Fact]
    public void A_command_that_is_proposed_carries_the_bounds_of_its_release()
    {
        Assert.Null(CommandCodec.TryEncode(new UnregisterBroker(A, 7), ImageLimits.Plenty, out var bytes));
        Assert.Equal("0121000000040100112233445566778899aabbccddeeff00c09a0c80808040feff038001d00f010000000e", Convert.ToHexStringLower(bytes.Span));
        Assert.Equal(ImageLimits.Plenty, CommandCodec.Decode(bytes).Limits);
    }

    /// <summary>SHA-256 of the snapshot release 0.1 writes after 500 commands of seed 42.</summary>
    private const string GoldenSnapshot = "9537babb98e8949ed65a1b81230662fce5c55012b94b8fe76fd7bffebb4cfac9";

    [Fact]
    public void A_snapshot_has_the_bytes_it_was_released_with()
    {
        // Without the fields that were appended since, so the same commands still have to give the same image.
        var image = RandomCommands.Generate(seed: 42, 500).Aggregate(ClusterImage.Empty, (before, command) =>
        {
            var (after, result) = MetadataStateMachine.Apply(before, command);
            return result.ChangedMembership && after.Version > before.Version ? after with { Recent = before.Recent.With(command.Id, result with { ChangedMembership = false }) } : after;
        });

        image = image with { Users = image.Users.SetItems(image.Users.Select(user => KeyValuePair.Create(user.Key, user.Value with { CreatedAt = 0 }))) };
        var hash = Convert.ToHexStringLower(SHA256.HashData(ImageCodec.Encode(image).Span));
        Assert.True(hash == GoldenSnapshot, $"The snapshot's hash is {hash}. It may change when a field was appended, and for no other reason.");
    }

    [Fact]
    public void A_snapshot_from_before_there_were_access_rules_loads_without_any()
    {
        var image = ImageCodec.Decode(Convert.FromHexString("466c794d5120696d6167650a012c00000002ffeeddccbbaa998877665544332211000a00000000000110000000ffeeddccbbaa99887766554433221100243ec2af"));
        Assert.Equal((1, B, 5), (image.Version, image.ClusterId, image.NextProducerId));
        Assert.Equal([B], image.Deleted.InOrder);
        Assert.Empty(image.Acls);
        Assert.Equal(0, image.AclBytes);
    }

    [Fact]
    public void Fields_that_a_later_release_appends_are_passed_over_and_missing_ones_have_their_defaults()
    {
        var writer = new MetadataWriter();
        writer.Byte(1);
        writer.Struct(0, static (w, _) =>
        {
            w.UInt((ulong)CommandType.UnregisterBroker);
            w.UInt(1);
            w.Uuid(A);
            w.Text(null);
            Structures.Limits(w, ImageLimits.Plenty);
            w.Text("a field of the head that this release does not know");
        });
        writer.Struct(0, static (w, _) =>
        {
            w.Int(7);
            w.Map([KeyValuePair.Create("unknown", "field")]);
        });
        Assert.Equal(new UnregisterBroker(A, 7) { Limits = ImageLimits.Plenty }, CommandCodec.Decode(writer.Written));

        var shorter = new MetadataWriter();
        shorter.Byte(1);
        shorter.Struct(0, static (w, _) =>
        {
            w.UInt((ulong)CommandType.RegisterBroker);
            w.UInt(1);
            w.Uuid(A);
        });
        shorter.Struct(0, static (w, _) => w.Int(7));
        var read = Assert.IsType<RegisterBroker>(CommandCodec.Decode(shorter.Written));
        Assert.Equal((7, Guid.Empty, 0, null, false), (read.BrokerId, read.IncarnationId, read.Endpoints.Length, read.Rack, read.StartFenced));
    }

    [Theory]
    [InlineData(99, 1)]
    [InlineData((int)CommandType.DeleteTopics, 2)]
    public void A_command_or_version_of_a_later_release_is_refused_rather_than_skipped(int type, int version)
    {
        var writer = new MetadataWriter();
        writer.Byte(1);
        writer.Struct((type, version), static (w, head) =>
        {
            w.UInt((ulong)head.type);
            w.UInt((ulong)head.version);
            w.Uuid(A);
            w.Text(null);
        });
        writer.Struct(0, static (_, _) => { });

        Assert.Throws<MetadataFormatException>(() => CommandCodec.Decode(writer.Written));
    }

    [Fact]
    public void A_damaged_command_is_reported_as_damaged()
    {
        var random = new Random(7);
        foreach (var command in Commands)
        {
            var good = CommandCodec.Encode(command).ToArray();
            for (var i = 0; i < 500; i++)
            {
                var bad = (byte[])good.Clone();
                bad[random.Next(bad.Length)] ^= (byte)(1 << random.Next(8));
                var cut = bad.AsMemory(0, random.Next(2) == 0 ? bad.Length : random.Next(1, bad.Length));
                try
                {
                    CommandCodec.Decode(cut);
                }
                catch (MetadataFormatException)
                {
                    // Anything else (or a huge allocation) fails the test.
                }
            }
        }

        var snapshot = ImageCodec.Encode(RandomCommands.Generate(1, 50).Aggregate(ClusterImage.Empty, (i, c) => MetadataStateMachine.Apply(i, c).Image)).ToArray();
        for (var i = 0; i < snapshot.Length; i += 7)
        {
            var bad = (byte[])snapshot.Clone();
            bad[i] ^= 1;
            Assert.Throws<MetadataFormatException>(() => ImageCodec.Decode(bad));
        }
    }

    [Theory]
    [InlineData("00000000-0000-0000-0000-000000000000", "AAAAAAAAAAAAAAAAAAAAAA")]
    [InlineData("00112233-4455-6677-8899-aabbccddeeff", "ABEiM0RVZneImaq7zN3u_w")]
    public void Uuids_are_written_as_Kafka_writes_them(string guid, string text)
    {
        Assert.Equal(text, KafkaUuid.ToText(new Guid(guid)));
        Assert.True(KafkaUuid.TryParse(text, out var read));
        Assert.Equal(new Guid(guid), read);
        Assert.False(KafkaUuid.TryParse(text.AsSpan(1), out _));
        Assert.False(KafkaUuid.TryParse($"!{text.AsSpan(1)}", out _));
    }
}
