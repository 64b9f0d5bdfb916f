using FlyMQ.Base.Files;
using FlyMQ.Hosting.Running;
using FlyMQ.Metadata;
using FlyMQ.Metadata.Commands;
using FlyMQ.Protocol;

namespace FlyMQ.Server.Tests.Releases;

public sealed class DataFormatTests : IDisposable
{
    private const string DirectoryId = "directory.id=Zmx5bXEtZGlyZWN0b3J5IQ\n";

    private readonly TempFolder _folder = new();
    private readonly InMemoryMetadataQuorum _quorum = new(1);

    private string Properties => Path.Combine(_folder.Path, FolderIdentity.FileName);

    public void Dispose() => _folder.Dispose();

    [Theory]
    [InlineData("version=999\nwritten.by=7.1.0\n", "It needs a release that reads format 999, such as FlyMQ 7.1.0.")]
    [InlineData("version=999\nnode.id=5\n", "It needs a release that reads format 999.")]
    [InlineData("version=two\n", "has version=two in meta.properties, which is no format version")]
    [InlineData("version=0\n", "has version=0 in meta.properties, which is no format version")]
    public void An_unknown_format_is_refused_before_the_lock_is_written(string properties, string reason)
    {
        File.WriteAllText(Properties, properties);
        var refusal = Assert.Throws<StartException>(() => DataFolder.Open(_folder.Path)).Message;
        Assert.Contains(reason, refusal, StringComparison.Ordinal);
        Assert.Equal(refusal, Assert.Throws<StartException>(Check).Message);
        Assert.Equal([Properties], Directory.GetFileSystemEntries(_folder.Path));
        Assert.Equal(properties, File.ReadAllText(Properties));
    }

    [Fact]
    public async Task An_unmarked_folder_is_marked_and_keeps_its_ids()
    {
        await FoundAsync(byFormat2: true);
        await StartAsync();
        var marked = File.ReadAllText(Properties);
        Assert.StartsWith($"version={DataFormat.Current}\n", marked, StringComparison.Ordinal);
        Assert.EndsWith(
            $"cluster.id={_quorum.Image.ClusterIdText}\nnode.id=1\n{DirectoryId}",
            marked,
            StringComparison.Ordinal
        );
    }

    [Theory, InlineData(false), InlineData(true)]
    public async Task A_folder_of_format_3_gets_the_current_one_at_once_on_a_single_node_and_in_a_cluster_when_it_is_finalised(
        bool isCluster
    )
    {
        var levels = ClusterFeatures.Levels.SetItem(MetadataVersions.Feature, MetadataVersions.LowestServed);
        await _quorum.ProposeAsync(new InitializeCluster(Guid.NewGuid(), Guid.NewGuid(), levels));
        var ids = $"cluster.id={_quorum.Image.ClusterIdText}\nnode.id=1\n{DirectoryId}";
        File.WriteAllText(Properties, $"version=3\n{ids}");

        var identity = FolderIdentity.Check(OsFiles.Instance, _folder.Path, 1, isCluster);
        await identity.FoundAsync(_quorum, TestContext.Current.CancellationToken);

        Assert.False(identity.IsUpgraded);
        Assert.StartsWith($"version={(isCluster ? 4 : 5)}\n", File.ReadAllText(Properties), StringComparison.Ordinal);

        await _quorum.ProposeAsync(new FinalizeMetadataVersion(Guid.NewGuid(), MetadataVersions.Latest));
        Assert.True(identity.TryMarkCurrent(_quorum.Image));
        Assert.StartsWith("version=5\n", File.ReadAllText(Properties), StringComparison.Ordinal);
        Assert.EndsWith(ids, File.ReadAllText(Properties), StringComparison.Ordinal);
    }

    [Theory, InlineData(false), InlineData(true)]
    public async Task An_upgraded_folder_gets_admin_once(bool byFormat2)
    {
        await FoundAsync(byFormat2);
        var admin = await StartAsync();
        Assert.Equal(
            admin!.Credentials.Select(c => c.StoredKey.ToArray()),
            _quorum.Image.Users["admin"].Credentials.Select(c => c.StoredKey.ToArray())
        );
        Assert.Null(await StartAsync());

        var deletions = admin.Credentials.Select(c => new ScramChange("admin", c.Mechanism, null));
        await _quorum.ProposeAsync(new AlterScramCredentials(Guid.NewGuid(), [.. deletions]));
        await StartAsync();
        Assert.Empty(_quorum.Image.Users);
    }

    [Theory, InlineData(false), InlineData(true)]
    public async Task A_folder_is_marked_before_its_metadata_is_converted_and_a_later_start_completes_the_upgrade(
        bool byFormat2
    )
    {
        await FoundAsync(byFormat2);
        File.WriteAllText(
            Path.Combine(Directory.CreateDirectory(Path.Combine(_folder.Path, "metadata", "log")).FullName, "state"),
            ""
        );

        Check().MarkUpgrade();
        Assert.StartsWith($"version={DataFormat.Current}\n", File.ReadAllText(Properties), StringComparison.Ordinal);

        Assert.NotNull(await StartAsync());
        Assert.DoesNotContain(DataFormat.UpgradedKey, File.ReadAllText(Properties), StringComparison.Ordinal);
        Assert.Equal(byFormat2, File.ReadAllText(Properties).EndsWith(DirectoryId, StringComparison.Ordinal));
    }

    [Fact]
    public async Task An_admin_that_was_deleted_before_the_upgrade_and_left_its_file_stays_deleted()
    {
        await FoundAsync(byFormat2: true);
        File.WriteAllText(Path.Combine(_folder.Path, AdminUser.FileName), "leaked\n");
        await StartAsync();
        Assert.Empty(_quorum.Image.Users);
    }

    [Fact]
    public async Task An_admin_that_was_replaced_by_another_user_before_the_upgrade_stays_deleted()
    {
        await FoundAsync(byFormat2: true);
        var root = AdminUser.Create(_folder.Path, "secret").User with { Name = "root" };
        await AdminUser.AddAsync(_quorum, root, TestContext.Current.CancellationToken);
        await StartAsync();
        Assert.Equal(["root"], _quorum.Image.Users.Keys);
    }

    [Fact]
    public async Task An_upgrade_whose_admin_is_refused_fails_and_the_next_start_completes_it()
    {
        await FoundAsync(byFormat2: false);
        _quorum.Refusal = new CommandResult(ErrorCode.KafkaStorageError, "The disk is full.");
        var refusal = await Assert.ThrowsAsync<StartException>(StartAsync);
        Assert.Equal("The user admin cannot be stored in the cluster's metadata: The disk is full.", refusal.Message);
        _quorum.Refusal = null;
        await StartAsync();
        Assert.Equal(["admin"], _quorum.Image.Users.Keys);
    }

    [Theory, InlineData(false), InlineData(true)]
    public async Task The_configured_password_is_used_only_where_no_admin_can_have_been_deleted(bool byFormat2)
    {
        await FoundAsync(byFormat2);
        var admin = Check().CreateAdmin(_quorum.Image, "leaked")!;
        var file = Path.Combine(_folder.Path, AdminUser.FileName);
        Assert.Equal(byFormat2 ? File.ReadAllText(file).Trim() : null, admin.NewPassword);
        Assert.NotEqual("leaked", admin.NewPassword);
    }

    [Fact]
    public async Task An_upgrade_that_ends_after_it_has_written_the_password_is_completed_with_that_password()
    {
        await FoundAsync(byFormat2: true);
        var log = Directory.CreateDirectory(Path.Combine(_folder.Path, "metadata", "log"));
        File.WriteAllText(Path.Combine(log.FullName, "state"), "");
        var first = Check();
        first.MarkUpgrade();
        var password = first.CreateAdmin(_quorum.Image, configuredPassword: null)!.NewPassword;

        Assert.Equal(password, Check().CreateAdmin(_quorum.Image, configuredPassword: null)?.NewPassword);
    }

    private FolderIdentity Check() => FolderIdentity.Check(OsFiles.Instance, _folder.Path, 1);

    /// <summary>A cluster without users, as format 1 left it, or as release cb406eff left it after that.</summary>
    private async Task FoundAsync(bool byFormat2)
    {
        var founding = new InitializeCluster(Guid.NewGuid(), Guid.NewGuid(), ClusterFeatures.Levels);
        await _quorum.ProposeAsync(founding with { Secret = byFormat2 ? [1, 2, 3] : [] });
        if (byFormat2)
        {
            var cluster = _quorum.Image.ClusterIdText;
            File.WriteAllText(Properties, $"version=1\ncluster.id={cluster}\nnode.id=1\n{DirectoryId}");
        }
    }

    /// <returns>The admin, if this start created one.</returns>
    private async Task<UserImage?> StartAsync()
    {
        var identity = Check();
        var admin = identity.CreateAdmin(_quorum.Image, "secret")?.User;
        await identity.FoundAsync(_quorum, TestContext.Current.CancellationToken, admin);
        return admin;
    }
}
