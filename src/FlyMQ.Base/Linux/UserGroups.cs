using System.Globalization;
using System.Runtime.InteropServices;

namespace FlyMQ.Base.Linux;

/// <summary>The groups of the machine's users, which .NET has no methods for.</summary>
internal static partial class UserGroups
{
    private const uint Unchanged = uint.MaxValue;

    private static readonly Lock Gate = new();

    /// <summary>Makes a group the owning group of a file or folder.</summary>
    /// <param name="group">Its name or number.</param>
    /// <exception cref="IOException">There is no such group, or this process may not give the file to it.</exception>
    public static void Give(string path, string group)
    {
        if (Chown(path, Unchanged, IdOf(group)) != 0)
        {
            throw LibC.Failure("chown", path);
        }
    }

    private static uint IdOf(string group)
    {
        if (uint.TryParse(group, NumberStyles.None, CultureInfo.InvariantCulture, out var id) && id != Unchanged)
        {
            return id;
        }

        // The answer is in a buffer of libc. Its struct group begins with two pointers, and the id follows.
        lock (Gate)
        {
            return FindGroup(group) is not 0 and var found
                ? (uint)Marshal.ReadInt32(found, 2 * nint.Size)
                : throw new IOException("This machine has no such group");
        }
    }

    [LibraryImport("libc", EntryPoint = "getgrnam", StringMarshalling = StringMarshalling.Utf8)]
    private static partial nint FindGroup(string name);

    [LibraryImport("libc", EntryPoint = "chown", StringMarshalling = StringMarshalling.Utf8, SetLastError = true)]
    private static partial int Chown(string path, uint user, uint group);
}
