using FlyMQ.Hosting.Options;

namespace FlyMQ.Server.Tests.Options;

public sealed class MemoryDefaultsTests
{
    private const long Mebi = 1 << 20;

    [Fact]
    public void A_small_container_lowers_the_defaults_and_says_so()
    {
        var loaded = Load(512 * Mebi);

        Assert.Equal((64 * Mebi, 64 * Mebi, 32 * Mebi), (loaded.Options!.Storage.TailMemoryBytes, loaded.Options.Network.RequestMemoryBytes, loaded.Options.Groups.OffsetMemoryBytes));
        Assert.Equal(MemoryDefaults.Shares.Select(share => share.Key).ToHashSet(), [.. loaded.Entries.Where(entry => entry.Source == "default for 512 MiB of memory").Select(entry => entry.Key)]);
        Assert.Empty(loaded.Warnings);
    }

    [Theory]
    [InlineData(false, null, true)]
    [InlineData(true, null, false)]
    [InlineData(true, "true", true)]
    public void A_container_copies_records_unless_its_operator_trusts_the_neighbours(bool isContainer, string? given, bool sendfile) =>
        Assert.Equal(sendfile, OptionsLoader.Load(given is null ? [] : [KeyValuePair.Create("network.sendfile", given)], [], null, 4096 * Mebi, isContainer).Options!.Network.Sendfile);

    /// <summary>Clients filled every limit of a container at once. Then it ended, and half of its starts failed.</summary>
    [Theory]
    [InlineData(512)]
    [InlineData(1024)]
    [InlineData(4096)]
    [InlineData(16_384)]
    public void All_lasting_state_together_leaves_memory_for_requests(int mebibytes)
    {
        var loaded = Load(mebibytes * Mebi);

        Assert.InRange(LastingMemory.MostBytes(loaded.Options!) / Mebi, 0, mebibytes * 11 / 16);
        Assert.Empty(loaded.Warnings);
    }

    [Theory]
    [InlineData(512)]
    [InlineData(1024)]
    [InlineData(4096)]
    [InlineData(16_384)]
    public void The_trash_of_tiered_topics_counts_and_fits_too(int mebibytes)
    {
        Dictionary<string, string> flags = new() { ["tiering.s3.bucket"] = "records", ["tiering.s3.region"] = "r", ["tiering.s3.access_key_id"] = "id", ["tiering.s3.secret_access_key"] = "s" };
        var loaded = OptionsLoader.Load(flags, [], null, mebibytes * Mebi);
        var withoutTrash = loaded.Options! with { Tiering = loaded.Options.Tiering with { TrashMs = 0 } };

        Assert.InRange(LastingMemory.MostBytes(loaded.Options) / Mebi, (LastingMemory.MostBytes(withoutTrash) / Mebi) + 7, mebibytes * 11 / 16);
        Assert.Empty(loaded.Warnings);
    }

    [Fact]
    public void Limits_of_the_operator_that_do_not_fit_together_are_a_warning()
    {
        Assert.StartsWith(
            "With offsets.memory_bytes, offsets.topic_num_partitions, groups.member_memory_bytes and transactions.memory_bytes as they are set, clients can fill 5",
            Assert.Single(Load(512 * Mebi, ("offsets.memory_bytes", 128 * Mebi)).Warnings), StringComparison.Ordinal);
        Assert.Single(Load(512 * Mebi, ("offsets.topic_num_partitions", 2000)).Warnings);
        Assert.Empty(Load(512 * Mebi, ("offsets.memory_bytes", 40 * Mebi), ("groups.member_memory_bytes", 4 * Mebi)).Warnings);
        Assert.Single(Load(512 * Mebi, ("transactions.memory_bytes", 16 * Mebi)).Warnings);
        Assert.Single(Load(512 * Mebi, ("groups.member_memory_bytes", 16 * Mebi)).Warnings);
    }

    [Fact]
    public void Plenty_of_memory_raises_no_default() => Assert.All(Load(1L << 40).Entries, entry => Assert.Equal("default", entry.Source));

    [Fact]
    public void A_value_of_the_operator_holds() => Assert.Equal(400 * Mebi, Load(512 * Mebi, ("storage.tail_memory_bytes", 400 * Mebi)).Options!.Storage.TailMemoryBytes);

    [Fact]
    public void The_memory_for_requests_holds_the_largest_request_that_the_operator_allows() =>
        Assert.Equal(90 * Mebi, Load(512 * Mebi, ("network.socket_request_max_bytes", 90 * Mebi)).Options!.Network.RequestMemoryBytes);

    [Theory]
    [InlineData(1)]
    [InlineData(128)]
    [InlineData(511)]
    public void Too_little_memory_is_a_warning_and_no_problem(int mebibytes) =>
        Assert.Equal(
            $"This process may have only {mebibytes} MiB of memory. With less than 512 MiB, a heavy load can end it.", Assert.Single(Load(mebibytes * Mebi).Warnings));

    private static EffectiveConfig Load(long memoryBytes, params (string Name, long Value)[] flags)
    {
        var loaded = OptionsLoader.Load(flags.Select(flag => KeyValuePair.Create(flag.Name, $"{flag.Value}")), [], null, memoryBytes);
        Assert.Empty(loaded.Problems);
        return loaded;
    }
}
