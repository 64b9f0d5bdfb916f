using System.Globalization;
using FlyMQ.Base.Files;

namespace FlyMQ.Load.Compare;

/// <summary>Lends empty files to a cell that has no broker.</summary>
internal static class ScratchSegments
{
    /// <param name="contestant">Has the folder to work in.</param>
    /// <param name="count">The number of files.</param>
    /// <param name="measure">Gets the files' folder and the open files. Both are deleted afterwards.</param>
    public static Figures Measure(Contestant contestant, int count, Func<string, List<IFile>, Figures> measure)
    {
        var folder = Directory.CreateDirectory(Path.Combine(contestant.Work, "segments")).FullName;
        var files = new List<IFile>();
        try
        {
            files.AddRange(Enumerable.Range(0, count).Select(i => OsFiles.Instance.Open(Path.Combine(folder, i.ToString(CultureInfo.InvariantCulture)), FileOpenMode.CreateNew)));
            return measure(folder, files);
        }
        finally
        {
            files.ForEach(file => file.Dispose());
            Directory.Delete(folder, recursive: true);
        }
    }
}
