using System.Text.RegularExpressions;
using FlyMQ.Base.Files;
using FlyMQ.Base.Linux;
using FlyMQ.Base.Platforms;

namespace FlyMQ.Storage.Tests.Platforms;

/// <summary>Keeps Linux's own calls behind <see cref="Platform"/>.</summary>
public sealed partial class SeamTests
{
    [Fact]
    public void No_call_of_Linux_is_outside_the_seam()
    {
        var sources = Path.Combine(Repository.Root, "src");
        var paths = Directory
            .EnumerateFiles(sources, "*.cs", SearchOption.AllDirectories)
            .Select(path => Path.GetRelativePath(sources, path))
            .Where(path => path.Split('/')[1] is not ("bin" or "obj"))
            .ToList();

        Assert.Contains("FlyMQ.Base/Linux/LibC.cs", paths);
        Assert.Empty(paths.SelectMany(path => Violations(path, File.ReadAllText(Path.Combine(sources, path)))));
    }

    [Theory]
    [InlineData("FlyMQ.Cli/A.cs", "[LibraryImport(\"libc\")]", "LibraryImport")]
    [InlineData("FlyMQ.Broker/A.cs", "socket.SetRawSocketOption(6, 3, on);", "RawSocketOption")]
    [InlineData("FlyMQ.Broker/A.cs", "using FlyMQ.Base.Linux;", "Base.Linux")]
    [InlineData("FlyMQ.Hosting/A.cs", "File.GetUnixFileMode(path);", "GetUnixFileMode")]
    [InlineData("FlyMQ.Base/Portable/A.cs", "File.ReadAllText(\"/proc/meminfo\");", "\"/proc")]
    [InlineData("FlyMQ.Base/Platforms/A.cs", "[DllImport(\"libc\")]", "DllImport")]
    [InlineData("FlyMQ.Base/Platforms/A.cs", "File.GetUnixFileMode(path);", null)]
    [InlineData("FlyMQ.Base/Linux/A.cs", "[LibraryImport(\"libc\")]", null)]
    public void A_call_in_the_wrong_place_is_found(string path, string text, string? found) =>
        Assert.Equal(found is null ? [] : [$"{path}: {found}"], Violations(path, text));

    /// <summary>So no other test that passes with the switch has reached the C library through FlyMQ's imports.</summary>
    [Fact]
    public void The_switch_makes_each_call_of_the_C_library_fail()
    {
        _ = DiskSpace.Of(Path.GetTempPath());

        var error = Record.Exception(() => LibC.FileSystemOf(Path.GetTempPath()));

        var isSwitched = Environment.GetEnvironmentVariable("FLYMQ_PORTABLE") is "1" or "true";
        Assert.Equal(isSwitched ? "The portable mode has called libc." : null, error?.Message);
    }

    private static List<string> Violations(string path, string text)
    {
        var found = Path.GetDirectoryName(path) switch
        {
            "FlyMQ.Base/Linux" => [],
            "FlyMQ.Base/Platforms" => OfLinux().Matches(text),
            _ => OfLinux().Matches(text).Concat(OfSeam().Matches(text)),
        };
        return [.. found.Select(match => $"{path}: {match.Value}")];
    }

    [GeneratedRegex(
        """\b(LibraryImport|DllImport)\b|NativeLibrary\.(Try)?(Load|GetExport)|RawSocketOption|"/(proc|sys|dev)\b|\bLibC\."""
    )]
    private static partial Regex OfLinux();

    [GeneratedRegex(
        @"\bBase\.Linux\b|[GS]etUnixFileMode|UnixCreateMode|OperatingSystem\.IsLinux|OSPlatform|new SafeFileHandle\("
    )]
    private static partial Regex OfSeam();
}
