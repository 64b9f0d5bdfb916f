using System.Text;
using FlyMQ.Hosting.Running;
using FlyMQ.Metadata;
using FlyMQ.Security.Users;
using static FlyMQ.Server.Tests.Options.Loading;

namespace FlyMQ.Server.Tests.Running;

public sealed class AdminUserTests : IDisposable
{
    private readonly TempFolder _folder = new();

    private string File => Path.Combine(_folder.Path, "admin-password");

    [Fact]
    public void A_password_that_is_made_is_kept_for_the_brokers_user_alone_and_is_that_of_both_mechanisms()
    {
        var admin = AdminUser.Create(_folder.Path, null);

        Assert.Matches("^[A-Za-z2-9]{24}$", admin.NewPassword);
        Assert.Equal(admin.NewPassword + "\n", System.IO.File.ReadAllText(File));
        Assert.Equal(UnixFileMode.UserRead | UnixFileMode.UserWrite, System.IO.File.GetUnixFileMode(File));
        Assert.Equal([ScramMechanism.Sha256, ScramMechanism.Sha512], admin.User.Credentials.Select(c => c.Mechanism));
        Assert.All(admin.User.Credentials, c => Assert.Equal(
            c.StoredKey, ScramHash.StoredKey(c.Mechanism, ScramHash.SaltedPassword(c.Mechanism, Encoding.UTF8.GetBytes(admin.NewPassword!), c.Salt.AsSpan(), c.Iterations))));

        // The start may end before the cluster is founded.
        Assert.Equal(admin.NewPassword, AdminUser.Create(_folder.Path, "").NewPassword);
    }

    [Fact]
    public void A_password_of_the_configuration_is_written_nowhere()
    {
        Assert.Null(AdminUser.Create(_folder.Path, "given").NewPassword);
        Assert.False(System.IO.File.Exists(File));
    }

    [Fact]
    public void The_short_variable_sets_the_password_and_it_is_never_shown()
    {
        var loaded = Load(environment: [("FLYMQ_ADMIN_PASSWORD", "a-secret")]);
        Assert.Equal("a-secret", loaded.Options!.AdminPassword);
        Assert.Empty(loaded.Warnings);
        Assert.Equal("********", loaded.Entries.Single(e => e.Key.Name == "security.admin_password").Shown);
    }

    public void Dispose() => _folder.Dispose();
}
