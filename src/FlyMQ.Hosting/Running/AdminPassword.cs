using FlyMQ.Base.Files;
using FlyMQ.Metadata;
using FlyMQ.Security;
using FlyMQ.Security.Audit;
using Microsoft.Extensions.Logging;

namespace FlyMQ.Hosting.Running;

/// <summary>The password of the user admin at a start that does not create the user.</summary>
/// <param name="configured">The password in the configuration; null if there is none.</param>
internal sealed partial class AdminPassword(string folder, string? configured, IMetadataQuorum metadata, ILogger logger)
{
    /// <summary>Whoever can create this file can read and change all data anyway.</summary>
    public const string ResetFile = "reset-admin-password";

    private readonly string _reset = Path.Combine(folder, ResetFile);

    /// <summary>Resets the password if the operator asks for it. Else it warns of a configured one without effect.</summary>
    /// <param name="isNew">This start has created the user, so there is nothing to reset.</param>
    /// <returns>The password, if one was generated.</returns>
    /// <exception cref="StartException">The reset failed. The next start tries again.</exception>
    public async Task<string?> ReviewAsync(bool isNew, IAuditTrail audit, CancellationToken cancellation)
    {
        var stored = metadata.Image.UserOrNull(AdminUser.Name);
        if (!File.Exists(_reset))
        {
            if (configured is not null && stored?.Credentials.All(c => AdminUser.Fits(c, configured)) == false)
            {
                NoEffect(logger, _reset);
            }

            if (stored?.Credentials.Any(c => c.IsInitial) == true && !stored.Credentials.All(c => c.IsInitial))
            {
                TwoPasswords(logger);
            }

            return null;
        }

        AdminUser? admin = null;
        if (!isNew)
        {
            Delete(Path.Combine(folder, AdminUser.FileName));
            admin = AdminUser.Create(folder, configured);
            await AdminUser.AddAsync(metadata, admin.User, cancellation);
            var type = stored is null ? AuditType.UserCreate : AuditType.UserModify;
            audit.Record(new AuditEvent(type, AuditOrigin.Broker, $"{Principal.User(AdminUser.Name)}", "Reset"));
            WasReset(logger, configured is null ? Path.Combine(folder, AdminUser.FileName) : "the configuration");
        }

        Delete(_reset);
        return admin?.NewPassword;
    }

    // Durable, or a power loss could bring the request back and undo a later change of the password.
    private void Delete(string path)
    {
        try
        {
            OsFiles.Instance.Delete(path);
            OsFiles.Instance.SyncFolder(folder);
        }
        catch (IOException error)
        {
            throw new StartException($"The reset of admin's password cannot delete {path}: {error.Message}", error);
        }
    }

    [LoggerMessage(
        7060,
        LogLevel.Warning,
        "The configured password (FLYMQ_ADMIN_PASSWORD or security.admin_password) has no effect: the user admin "
            + "exists and has another one. To set it, create the file {ResetFile} and restart"
    )]
    private static partial void NoEffect(ILogger logger, string resetFile);

    [LoggerMessage(
        7062,
        LogLevel.Warning,
        "The user admin has one password for SCRAM-SHA-256 and another for SCRAM-SHA-512, so its first password "
            + "still logs in. Set one for both with: flymq-cli users set admin"
    )]
    private static partial void TwoPasswords(ILogger logger);

    [LoggerMessage(7061, LogLevel.Warning, "The password of the user admin was reset to the one in {Place}")]
    private static partial void WasReset(ILogger logger, string place);
}
