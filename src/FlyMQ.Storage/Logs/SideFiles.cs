using FlyMQ.Base.Files;
using FlyMQ.Storage.Segments;

namespace FlyMQ.Storage.Logs;

/// <summary>The leader epochs of a log, and the names in its folder. The thread that flushes a checkpoint brings them to disk while the settler goes on.</summary>
internal sealed class SideFiles(LogState state, SegmentFiles files)
{
    /// <summary>True when a checkpoint has more to bring to disk than the bytes of segments: names of files, or epochs.</summary>
    public bool HaveChanged
    {
        get
        {
            lock (state.Gate)
            {
                return files.HasChanged || state.Epochs.IsDirty;
            }
        }
    }

    private string EpochsPath => Path.Combine(files.Folder, LogFileNames.LeaderEpochs);

    /// <summary>Brings the names of new files to disk.</summary>
    public void SyncFolder()
    {
        if (!TakeFolderChange())
        {
            return;
        }

        try
        {
            files.Files.SyncFolder(files.Folder);
        }
        catch (IOException)
        {
            KeepFolderChange();
            throw;
        }
    }

    /// <summary>True when names in the folder have changed since they were brought to disk. The caller does so now, or gives the change back.</summary>
    public bool TakeFolderChange()
    {
        if (!files.HasChanged)
        {
            // Nothing is cleared here: the settler may have created a file since the look.
            return false;
        }

        files.HasChanged = false;
        return true;
    }

    public void KeepFolderChange() => files.HasChanged = true;

    /// <summary>Writes the leader epochs beside their file when they have changed.</summary>
    /// <returns>True when <see cref="ReplaceEpochs"/> has to follow, or <see cref="KeepEpochs"/>.</returns>
    public bool WriteEpochs(bool flush)
    {
        byte[] epochs;
        lock (state.Gate)
        {
            if (!state.Epochs.IsDirty)
            {
                return false;
            }

            state.Epochs.IsDirty = false;
            epochs = state.Epochs.Encode();
        }

        try
        {
            AtomicFile.WriteBeside(files.Files, EpochsPath, epochs, flush);
            return true;
        }
        catch (IOException)
        {
            KeepEpochs();
            throw;
        }
    }

    public void ReplaceEpochs()
    {
        try
        {
            AtomicFile.TakePlace(files.Files, EpochsPath);
        }
        catch (IOException)
        {
            KeepEpochs();
            throw;
        }

        KeepFolderChange();
    }

    /// <summary>The epochs that were written did not take their place: the next checkpoint writes them again.</summary>
    public void KeepEpochs()
    {
        lock (state.Gate)
        {
            state.Epochs.IsDirty = true;
        }
    }
}
