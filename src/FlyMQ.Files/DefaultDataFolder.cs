#pragma warning disable RS0030 // The choice is made before there is a store.
using System.Runtime.InteropServices;

namespace FlyMQ.Files;

/// <summary>The data folder of a broker whose configuration names none.</summary>
public static partial class DefaultDataFolder
{
    public const string OfMachine = "/var/lib/flymq";

    private const int Write = 2,
        NoEntry = 2,
        AccessDenied = 13;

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
    public static bool IsMachinesDenied =>
        !OperatingSystem.IsLinux()
        || (
            !Environment.IsPrivilegedProcess
            && WriteErrorOf(OfMachine) switch
            {
                AccessDenied => true,
                NoEntry => WriteErrorOf(Path.GetDirectoryName(OfMachine)!) != 0,
                _ => false,
            }
        );

    private static int WriteErrorOf(string path) => Access(path, Write) == 0 ? 0 : Marshal.GetLastPInvokeError();

    [LibraryImport("libc", EntryPoint = "access", SetLastError = true, StringMarshalling = StringMarshalling.Utf8)]
    private static partial int Access(string path, int mode);
}
