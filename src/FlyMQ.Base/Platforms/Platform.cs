using System.Runtime.InteropServices;
using FlyMQ.Base.Linux;
using FlyMQ.Base.Portable;
using Microsoft.Win32.SafeHandles;

namespace FlyMQ.Base.Platforms;

/// <summary>
/// The seam between FlyMQ and the operating system. Each part has an implementation with Linux's own calls, and a
/// portable one in plain .NET. The choice is made once for the process.
/// </summary>
public static class Platform
{
    /// <summary>The environment variable that selects the portable implementation on Linux: 1 or true.</summary>
    public const string Switch = "FLYMQ_PORTABLE";

    public static readonly bool IsPortable = Choose();

    public static readonly ISystemFiles Files = IsPortable ? new PortableFiles() : new LinuxFiles();
    public static readonly IPages Pages = IsPortable ? new PortablePages() : new LinuxPages();
    public static readonly ISockets Sockets = IsPortable ? new PortableSockets() : new LinuxSockets();
    public static readonly IOwnProcess Process = IsPortable ? new PortableProcess() : new LinuxProcess();
    public static readonly ITls Tls = IsPortable ? new PortableTls() : new LinuxTls();

    /// <summary>A handle of standard output that does not close it. Null on Windows, which has no descriptor 1.</summary>
    public static SafeFileHandle? BorrowOutput() => OperatingSystem.IsWindows() ? null : new(1, ownsHandle: false);

    private static bool Choose()
    {
        if (
            OperatingSystem.IsLinux()
            && Environment.GetEnvironmentVariable(Switch)?.ToUpperInvariant() is not ("1" or "TRUE")
        )
        {
            return false;
        }

        // All native imports of FlyMQ are in this assembly. So a stray call fails on Linux as it would on Windows,
        // and never reaches the libc of macOS with the constants of Linux.
        NativeLibrary.SetDllImportResolver(typeof(Platform).Assembly, static (library, _, _) =>
            throw new PlatformNotSupportedException($"The portable mode has called {library}.")
        );
        return true;
    }
}
