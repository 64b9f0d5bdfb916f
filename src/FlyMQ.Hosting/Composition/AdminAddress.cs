using System.Net;
using System.Text;
using FlyMQ.Admin.Contracts;
using FlyMQ.Base.Files;
using FlyMQ.Hosting.Options;
using FlyMQ.Http;
using FlyMQ.Security.Audit.Reading;

namespace FlyMQ.Hosting.Composition;

/// <summary>Tells <c>flymq-cli</c> on this machine where to ask, and which address may get the folder's password.</summary>
internal static class AdminAddress
{
    /// <param name="admin">The address of the admin API; null if there is none.</param>
    /// <param name="isPartOfTrail">The folder has only a part of the audit events. The file's name says so.</param>
    public static void Announce(
        IFiles files,
        BrokerOptions options,
        IPEndPoint? admin,
        bool isPartOfTrail,
        AdminEvents events
    )
    {
        var path = Path.Combine(options.DataDir, isPartOfTrail ? MergedTrails.AdminUrlFile : AdminPaths.AddressFile);
        var url = admin is null ? "" : $"{(options.Admin.Tls ? "https" : "http")}://localhost:{admin.Port}\n";
        try
        {
            // Most starts find the address of the last one, and spare the flush.
            if (!File.Exists(path) || File.ReadAllText(path) != url)
            {
                AtomicFile.Replace(files, path, Encoding.ASCII.GetBytes(url));
            }
        }
        catch (Exception error) when (error is IOException or UnauthorizedAccessException)
        {
            events.NotAnnounced(path, error.Message);
        }
    }
}
