using FlyMQ.Base.Files;
using Microsoft.Win32.SafeHandles;

namespace FlyMQ.Base.Linux;

/// <summary>Tries what <see cref="IFile.TryFreeRanges"/> needs on a file without a name. A sandbox may refuse leases or holes.</summary>
internal static class PunchProbe
{
    private const int Temporary = 0x400000;

    public static bool WorksIn(string folder)
    {
        var descriptor = LibC.Open(folder, Temporary | LibC.Folder | LibC.ReadWrite | LibC.CloseOnExec, 0b110_000_000);
        if (descriptor < 0)
        {
            // A shortage says nothing about the file system, and holes are needed most then.
            return LibC.LastError
                is LibC.NoSpace
                    or LibC.QuotaExceeded
                    or LibC.ProcessFileLimit
                    or LibC.SystemFileLimit;
        }

        using var file = new SafeFileHandle(descriptor, ownsHandle: true);
        return LibC.IsOnlyHandle(file) && LibC.Fallocate(file, LibC.PunchHole | LibC.KeepSize, 0, 4096) == 0;
    }
}
