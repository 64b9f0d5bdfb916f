#pragma warning disable RS0030 // The choice is made before there is a store.
using FlyMQ.Base.Platforms;

namespace FlyMQ.Base.Files;

/// <summary>The data folder of a broker whose configuration names none.</summary>
public static class DefaultDataFolder
{
    public const string OfMachine = "/var/lib/flymq";

    /// <summary>On Linux <c>$XDG_DATA_HOME/flymq</c>, else <c>~/.local/share/flymq</c>. Null for a user without a home.</summary>
    public static string? OfUser =>
        Environment.GetFolderPath(Environment.SpecialFolder.UserProfile) is "" or "/"
            ? null
            : Path.Combine(
                Environment.GetFolderPath(
                    Environment.SpecialFolder.LocalApplicationData,
                    Environment.SpecialFolderOption.DoNotVerify
                ),
                "flymq"
            );

    /// <summary>Whether this user lacks the right to <see cref="OfMachine"/>.</summary>
    /// <remarks>A disk that is full, failing or read-only does not count. Otherwise its broker would start empty elsewhere.</remarks>
    public static bool IsMachinesDenied => Platform.Files.IsDenied(OfMachine);
}
