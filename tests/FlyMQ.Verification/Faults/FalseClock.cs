namespace FlyMQ.Verification.Faults;

/// <summary>The time of day of one node's process, through libfaketime. Its monotonic clock stays true.</summary>
internal sealed class FalseClock(string folder)
{
    /// <summary>A pattern for the shell.</summary>
    public const string Libraries = $"/usr/lib/*/{Library}";

    private const string Library = "faketime/libfaketimeMT.so.1";

    private string OffsetFile => Path.Combine(folder, "clock");

    /// <summary>The last arguments before a node's command line. The node begins with the true time.</summary>
    public IEnumerable<string> Enter()
    {
        SetAhead(days: 0);
        var library = Directory.GetDirectories("/usr/lib").Select(lib => Path.Combine(lib, Library)).First(File.Exists);
        return
        [
            "env",
            $"LD_PRELOAD={library}",
            $"FAKETIME_TIMESTAMP_FILE={OffsetFile}",
            "FAKETIME_CACHE_DURATION=1",
            "FAKETIME_DONT_FAKE_MONOTONIC=1",
            "FAKETIME_FORCE_MONOTONIC_FIX=0",
            "NO_FAKE_STAT=1",
        ];
    }

    /// <summary>The process notices it within two seconds.</summary>
    public void SetAhead(int days)
    {
        File.WriteAllText($"{OffsetFile}.new", $"+{days}d\n");
        File.Move($"{OffsetFile}.new", OffsetFile, overwrite: true);
    }
}
