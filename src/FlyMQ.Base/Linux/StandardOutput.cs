#pragma warning disable RS0030 // The seam is the one place that touches the system.
using System.Runtime.InteropServices;
using Microsoft.Win32.SafeHandles;

namespace FlyMQ.Base.Linux;

/// <summary>Standard output for the banner. .NET's console has one lock for both standard streams, so a banner that nobody reads would block the log as well.</summary>
internal static partial class StandardOutput
{
    private const int Descriptor = 1;

    /// <summary>Opens it. To be called before the broker opens files: if the process was started without standard output, one of them gets its descriptor.</summary>
    public static TextWriter Open()
    {
        var descriptor = Duplicate(Descriptor);
        if (descriptor < 0)
        {
            return TextWriter.Null;
        }

        var stream = new FileStream(new SafeFileHandle(descriptor, ownsHandle: true), FileAccess.Write, bufferSize: 0);
        if (!stream.CanSeek)
        {
            return new StreamWriter(stream);
        }

        // In a file this stream has a position of its own, and would write over the log if that goes to the same file. The console has none, and a file does not block.
        stream.Dispose();
        return Console.Out;
    }

    [LibraryImport("libc", EntryPoint = "dup")]
    private static partial int Duplicate(int descriptor);
}
