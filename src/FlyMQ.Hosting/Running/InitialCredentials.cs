using FlyMQ.Base.Text;
using FlyMQ.Metadata;

namespace FlyMQ.Hosting.Running;

/// <summary>Finds the credentials of admin's first password in the metadata of a release, which has not marked them.</summary>
internal static class InitialCredentials
{
    /// <summary>Marks the credentials that the configured password fits, or that of the data folder's file.</summary>
    /// <exception cref="StartException">The metadata did not take the change.</exception>
    public static async Task MarkAsync(
        IMetadataQuorum metadata,
        string folder,
        string? configured,
        CancellationToken cancellation
    )
    {
        var path = Path.Combine(folder, AdminUser.FileName);
        string?[] passwords =
        [
            configured,
            File.Exists(path) ? WrittenText.Decode(File.ReadAllBytes(path)).Trim() : null,
        ];
        if (metadata.Image.UserOrNull(AdminUser.Name) is not { } admin)
        {
            return;
        }

        var initial = admin
            .Credentials.Where(c => !c.IsInitial && passwords.OfType<string>().Any(p => AdminUser.Fits(c, p)))
            .Select(c => c with { IsInitial = true })
            .ToList();
        if (initial.Count > 0)
        {
            await AdminUser.AddAsync(metadata, admin with { Credentials = [.. initial] }, cancellation);
        }
    }
}
