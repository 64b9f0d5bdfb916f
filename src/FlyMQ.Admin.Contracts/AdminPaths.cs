using System.Buffers.Text;
using System.Text;

namespace FlyMQ.Admin.Contracts;

/// <summary>Writes names into the paths of the admin API.</summary>
public static class AdminPaths
{
    public const string Root = "/api/v1";

    /// <summary>The content type of bodies with record batches.</summary>
    public const string BatchesType = "application/octet-stream";

    /// <summary>The file in a single node's data folder that has the address of its admin API.</summary>
    public const string AddressFile = "admin-address";

    /// <summary>Begins a segment that holds a name as base64url.</summary>
    public const char Encoded = '~';

    /// <summary>A name as one segment of a path. Proxies and URL parsers leave it as it is.</summary>
    public static string Segment(string name) =>
        name.Any(c => c != '.') && name.All(c => char.IsAsciiLetterOrDigit(c) || c is '.' or '_' or '-')
            ? name
            : Encoded + Base64Url.EncodeToString(Encoding.UTF8.GetBytes(name));
}
