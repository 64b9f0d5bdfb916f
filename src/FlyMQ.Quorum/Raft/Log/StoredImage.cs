using FlyMQ.Base.Files;
using FlyMQ.Metadata;
using FlyMQ.Metadata.Commands;
using FlyMQ.Metadata.Encoding;

namespace FlyMQ.Quorum.Raft.Log;

/// <summary>Reads the metadata of a folder and changes nothing there, so its node may run meanwhile.</summary>
public static class StoredImage
{
    /// <summary>The image after the log's last entry, which may not be committed yet. Null if there is no log.</summary>
    /// <exception cref="IOException">The folder cannot be read.</exception>
    /// <exception cref="InvalidDataException">It is damaged, or has changed too much while it was read.</exception>
    public static ClusterImage? ReadOrNull(IFiles files, string folder)
    {
        var content = new LogContent(new VoterState([]));
        try
        {
            LogFile.Read(files, folder, content);
            // The snapshot is replaced before the log, so it is read after it.
            var (position, bytes) = SnapshotFile.Read(files, folder) ?? default;
            if (position.Index < content.Start.Index)
            {
                throw new InvalidDataException($"The snapshot in {folder} is missing or too old.");
            }

            var image = bytes.IsEmpty ? ClusterImage.Empty : ImageCodec.Decode(bytes.Span);
            for (var index = position.Index + 1; index <= content.LastIndex; index++)
            {
                var command = content[index].Payload;
                image = command.IsEmpty ? image : MetadataStateMachine.Apply(image, CommandCodec.Decode(command)).Image;
            }

            return image;
        }
        catch (FileNotFoundException)
        {
            return null;
        }
        catch (Exception error) when (error is LogDamagedException or MetadataFormatException)
        {
            throw new InvalidDataException(error.Message, error);
        }
    }
}
