using System.Collections.Immutable;
using FlyMQ.Metadata;
using FlyMQ.Metadata.Acls;
using FlyMQ.Metadata.Encoding;
using FlyMQ.Metadata.Schemas;
using FlyMQ.Protocol;
using FlyMQ.Quorum.Raft.Voting;
using FlyMQ.Records;

namespace FlyMQ.Registry.Tests;

/// <summary>The metadata of a node with plenty of memory, with every part as large as clients can make it in ASCII.</summary>
public sealed class FullImageTests
{
    private const int TopicChars = 249;

    private static readonly ImageLimits Limits = ImageLimits.Plenty.WithReserve();

    private readonly ImageEdit _edit = new(ClusterImage.Empty);

    [Fact]
    [Trait("long", "schemas")]
    public void An_image_at_all_its_limits_is_read_again()
    {
        FillSchemas();
        FillConfigs();
        FillTopics();
        FillAcls();
        FillHistory();

        var bytes = ImageCodec.Encode(_edit.Image);

        TestContext.Current.TestOutputHelper?.WriteLine($"{bytes.Length >> 20} MiB");
        // The lower bound shows that the parts are full.
        Assert.InRange(bytes.Length, 3 * SchemaImage.PlentyBytes, int.MaxValue);
        var copy = ImageCodec.Decode(bytes.Span);
        Assert.Equal(_edit.Image.Schemas.Bytes, copy.Schemas.Bytes);
        Assert.True(bytes.Span.SequenceEqual(ImageCodec.Encode(copy).Span));
    }

    private static Guid IdOf(int number) => new(number, 1, 0, new byte[8]);

    private static string TextOf(int number, int chars) => $"{number}".PadRight(chars, 'x');

    // Large schemas have the least overhead, and so the most bytes in a snapshot.
    private void FillSchemas()
    {
        var text = ImmutableArray.Create(new byte[256 << 10]);
        var schemas = SchemaImage.Empty with
        {
            Retired = Enumerable
                .Range(0, RetiredIds.Limit)
                .Aggregate(RetiredIds.None, (all, i) => all.With(int.MaxValue - i, IdOf(i))),
        };
        for (var id = 1; schemas.Bytes <= SchemaImage.PlentyBytes; id++)
        {
            _edit.SetSchemas(schemas);
            var schema = new StoredSchema
            {
                Format = 1,
                Guid = IdOf(id),
                Fingerprint = IdOf(id),
                NormalFingerprint = IdOf(id),
                TextBytes = 1 << 20,
                Compressed = text,
            };
            schemas = schemas.With(id, schema).With("s", new SchemaVersion(id, id, IsDeleted: false), revision: id);
        }
    }

    private void FillConfigs()
    {
        var configs = ClusterImage.NoConfigs.Add("k", TextOf(0, Limits.ValueBytes));
        for (var i = 0; Limits.RefusalOfConfigs(_edit.Image, ResourceOf(i), configs) is null; i++)
        {
            _edit.SetConfigs(ResourceOf(i), configs);
        }

        static ConfigResource ResourceOf(int node) => new(ConfigResourceType.Broker, $"{node}");
    }

    // Each topic has the longest name, and one partition whose three replicas all move.
    private void FillTopics()
    {
        ImmutableArray<int> old = [1001, 1002, 1003],
            next = [1004, 1005, 1006];
        ImmutableArray<PartitionImage> partitions =
        [
            new(1001, new LeaderEpoch(int.MaxValue), int.MaxValue, [.. old, .. next], old)
            {
                Incomplete = next,
                Adding = next,
                Removing = old,
                FormerOrder = old,
            },
        ];
        for (var i = 0; i < Limits.Partitions; i++)
        {
            _edit.Put(
                new TopicImage(IdOf(i), TextOf(i, TopicChars), IsInternal: false, partitions, ClusterImage.NoConfigs)
            );
        }
    }

    private void FillAcls()
    {
        for (var i = 0; _edit.Image.AclBytes < AclLimits.Bytes; i++)
        {
            _edit.Put(
                new AclRule(
                    AclResourceType.Group,
                    TextOf(i, AclLimits.TextBytes),
                    AclPatternType.Literal,
                    "User:a",
                    "*",
                    AclOperation.Read,
                    AclPermission.Allow
                )
            );
        }
    }

    private void FillHistory()
    {
        // An item counts once up to 63 characters.
        var item = new CommandItem(TextOf(0, 63), IdOf(0), int.MaxValue, ErrorCode.PolicyViolation, null);
        var result = new CommandResult(ErrorCode.PolicyViolation, TextOf(0, 500))
        {
            Items = [.. Enumerable.Repeat(item, RecentCommands.MaxItems / RecentCommands.Limit)],
        };
        for (var i = 0; i < RecentCommands.Limit; i++)
        {
            _edit.Remember(IdOf(i), result);
        }

        for (var i = 1; i <= DeletedTopics.Limit; i++)
        {
            var topic = new TopicImage(IdOf(-i), "gone", IsInternal: false, [], ClusterImage.NoConfigs);
            _edit.Put(topic);
            _edit.Remove(topic);
        }
    }
}
