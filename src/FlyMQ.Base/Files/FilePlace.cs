namespace FlyMQ.Base.Files;

/// <summary>The result of <see cref="IFile.PlaceOf"/>.</summary>
public enum FilePlace
{
    /// <summary>The path names the file.</summary>
    Here,

    /// <summary>The file has another name now.</summary>
    Moved,

    /// <summary>The file has no name any more. Its content is gone once it is closed.</summary>
    Deleted,
}
