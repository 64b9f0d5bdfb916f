using System.Security.Cryptography;
using System.Text;
using FlyMQ.Base.Files;
using FlyMQ.Base.Text;
using FlyMQ.Metadata;
using FlyMQ.Metadata.Commands;
using FlyMQ.Protocol;
using FlyMQ.Security.Users;

namespace FlyMQ.Hosting.Running;

/// <summary>The first user, who is there from the first start of a cluster. The password comes from the configuration, or is made here and kept in a file that only the broker's user can read.</summary>
/// <param name="NewPassword">The password that was made; null when it comes from the configuration.</param>
public sealed record AdminUser(UserImage User, string? NewPassword)
{
    public const string Name = UserNames.Admin, FileName = "admin-password";

    private const int PasswordLength = 24;

    // Without those that look like others.
    private const string Letters = "ABCDEFGHJKLMNPQRSTUVWXYZabcdefghijkmnopqrstuvwxyz23456789";

    /// <param name="configured">Null or empty to make one.</param>
    /// <exception cref="StartException">The file cannot be written.</exception>
    public static AdminUser Create(string folder, string? configured)
    {
        if (!string.IsNullOrEmpty(configured))
        {
            return new AdminUser(UserOf(configured), null);
        }

        var path = Path.Combine(folder, FileName);
        try
        {
            // It is there already if an earlier start ended before the cluster was founded.
            var password = File.Exists(path) ? WrittenText.Decode(File.ReadAllBytes(path)).Trim() : "";
            if (password.Length == 0)
            {
                password = RandomNumberGenerator.GetString(Letters, PasswordLength);
                AtomicFile.WritePrivate(OsFiles.Instance, path, Encoding.ASCII.GetBytes(password + "\n"));
            }

            return new AdminUser(UserOf(password), password);
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            throw new StartException($"The password of the user {Name} cannot be kept in {path}: {e.Message}", e);
        }
    }

    /// <summary>Adds the user to a cluster that exists.</summary>
    /// <exception cref="StartException">The metadata did not take it.</exception>
    public static async Task AddAsync(IMetadataQuorum metadata, UserImage admin, CancellationToken cancellation)
    {
        var changes = admin.Credentials.Select(c => new ScramChange(admin.Name, c.Mechanism, c));
        var result = await metadata.ProposeAsync(new AlterScramCredentials(Guid.NewGuid(), [.. changes]), cancellation);
        var problem = result.IsOk ? result.Items.FirstOrDefault(i => i.Error != ErrorCode.None)?.Message : result.Message ?? $"{result.Error}";
        if (problem is not null)
        {
            throw new StartException($"The user {Name} cannot be stored in the cluster's metadata: {problem}");
        }
    }

    /// <summary>Whether a credential is that of a password.</summary>
    public static bool Fits(ScramCredential stored, string password)
    {
        var salted = ScramHash.SaltedPassword(stored.Mechanism, Encoding.UTF8.GetBytes(password), stored.Salt.AsSpan(), stored.Iterations);
        return ScramHash.StoredKey(stored.Mechanism, salted).AsSpan().SequenceEqual(stored.StoredKey.AsSpan());
    }

    private static UserImage UserOf(string password) => new(Name, [.. Enum.GetValues<ScramMechanism>().Select(mechanism =>
    {
        var salt = ScramHash.NewSalt(RandomNumberGenerator.GetBytes(ScramHash.SaltSeedBytes));
        var salted = ScramHash.SaltedPassword(mechanism, Encoding.UTF8.GetBytes(password), salt, ScramHash.FewestIterations);
        return ScramHash.Credential(mechanism, salted, salt, ScramHash.FewestIterations) with { IsInitial = true };
    })]);
}
