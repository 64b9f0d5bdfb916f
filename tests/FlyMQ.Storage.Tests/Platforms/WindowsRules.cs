namespace FlyMQ.Storage.Tests.Platforms;

/// <summary>
/// The strictest reading of Windows' rules: nothing is renamed, replaced or deleted while it, or a file in it, is open.
/// Linux itself says which files this process has open.
/// </summary>
internal sealed class WindowsRules
{
    /// <summary>The paths that were changed, in order.</summary>
    public List<string> Changed { get; } = [];

    /// <summary>The open files that stood in the way.</summary>
    public List<string> Broken { get; } = [];

    public void Check(string path)
    {
        Changed.Add(path);
        Broken.AddRange(
            Directory
                .GetFiles("/proc/self/fd")
                .Select(handle => new FileInfo(handle).LinkTarget ?? "")
                .Where(open => open == path || open.StartsWith(path + '/', StringComparison.Ordinal))
        );
    }
}
