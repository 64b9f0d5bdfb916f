using System.CommandLine;
using FlyMQ.Admin.Contracts;
using FlyMQ.Cli.Connections;
using FlyMQ.Cli.Parsing;
using FlyMQ.Cli.Schemas;

namespace FlyMQ.Cli.Mirrors;

/// <summary>The options that say where a mirror's schemas come from.</summary>
internal static class SchemaOptions
{
    private const int MaxCertificateBytes = 512 << 10;

    private static readonly Option<string?> From = Inputs.Text(
            "--schemas-from",
            "url",
            "The source's schema registry, such as http://registry:8081. A FlyMQ needs none."
        ),
        User = Inputs.Text(
            "--schemas-user",
            "name",
            "A user or API key of that registry. Asks for the password, or reads a line of standard input."
        ),
        Authorities = Inputs.Text("--schemas-ca", "file", "The authorities of that registry's certificate, as PEM.");

    public static Option<bool> On { get; } =
        Inputs.Flag("--schemas", "Copies the schemas of a FlyMQ with their ids. A new mirror does so by itself.");

    public static Option<bool> Off { get; } = Inputs.Flag("--no-schemas", "Copies no schemas.");

    public static Option[] All => [From, User, Authorities, On, Off];

    /// <returns>Null if none is named.</returns>
    public static async Task<MirrorRegistry?> RegistryAsync(Invocation run)
    {
        if (run.Get(From) is not { } url)
        {
            return run.Get(User) is null && run.Get(Authorities) is null
                ? null
                : throw new IOException($"Add {From.Name}. A registry's address and credentials are given together.");
        }

        // The message leaves the text out, because it may hold a password.
        if (!ApiOptions.IsUrl(url))
        {
            throw new IOException($"{From.Name} is no address. Write it like http://registry:8081.");
        }

        var trusted = run.Get(Authorities) is { } written ? GivenPaths.Read(written, Authorities.Name) : null;
        if (trusted is not null && new FileInfo(trusted) is not { Exists: true, Length: <= MaxCertificateBytes })
        {
            throw new IOException($"{Authorities.Name} needs a PEM file of at most {MaxCertificateBytes >> 10} KiB.");
        }

        var user = run.Get(User);
        return new MirrorRegistry(
            url,
            user,
            user is null ? null : await ImportCommand.PasswordAsync(run, user, new Uri(url)),
            trusted is null ? null : await File.ReadAllTextAsync(trusted, run.Cancellation)
        );
    }
}
