using FlyMQ.Base.Files;
using Microsoft.Win32.SafeHandles;

namespace FlyMQ.Base.Platforms;

/// <summary>The real files, with what only the start of a broker and its reports ask of them.</summary>
public interface ISystemFiles : IFiles
{
    /// <exception cref="IOException">The path does not exist, or its file system does not answer.</exception>
    DiskSpace SpaceOf(string path);

    /// <summary>Makes sure that a file which was opened without sharing is locked. Outside Windows, .NET only tries that.</summary>
    /// <returns>False if another process holds the lock.</returns>
    /// <exception cref="IOException">The file cannot be locked.</exception>
    bool TryConfirmLock(SafeFileHandle file, string path);

    /// <summary>Makes a group, by name or number, the owning group of a file or folder.</summary>
    /// <exception cref="IOException">There is no such group, or this process cannot give the file to it.</exception>
    void GiveToGroup(string path, string group);

    /// <summary>Gives a file that root has created by other means to the owner of its folder. <see cref="IFiles"/> does that by itself.</summary>
    void GiveToFolderOwner(string path);

    /// <summary>Whether this user lacks the right to use or create one of the machine's own folders.</summary>
    bool IsDenied(string folder);
}
