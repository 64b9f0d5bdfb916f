using System.Globalization;

namespace FlyMQ.Load.Compare;

/// <summary>
/// The read-ahead of a folder's disk, lowered until this is disposed. With a large one each look into a sparse index file reads megabytes, and Kafka seems to be dead.
/// </summary>
internal sealed class ReadAhead : IDisposable
{
    private const int LowKiB = 128;

    private readonly string? _file;
    private readonly string _before = "";

    public ReadAhead(string folder)
    {
        try
        {
            _file = Path.Combine(BlockDevice.Of(folder), "queue", "read_ahead_kb");
            _before = File.ReadAllText(_file).Trim();
            if (int.Parse(_before, CultureInfo.InvariantCulture) > LowKiB)
            {
                File.WriteAllText(_file, LowKiB.ToString(CultureInfo.InvariantCulture));
                return;
            }
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            Console.Error.WriteLine($"The disk's read-ahead stays as it is: {e.Message}");
        }

        _file = null;
    }

    public void Dispose()
    {
        if (_file is not null)
        {
            File.WriteAllText(_file, _before);
        }
    }
}
