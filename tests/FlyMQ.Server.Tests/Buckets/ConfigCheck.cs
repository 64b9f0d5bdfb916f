using FlyMQ.Server.Commands;

namespace FlyMQ.Server.Tests.Buckets;

/// <summary>Runs <c>flymq config check</c> in this process.</summary>
internal static class ConfigCheck
{
    /// <summary>All that it prints, but for the warnings that are not about the bucket.</summary>
    /// <param name="changes">They take the place of settings with the same key.</param>
    public static async Task<string> OfAsync(
        Dictionary<string, string> settings,
        params (string Key, string Value)[] changes
    )
    {
        using var data = new TempFolder();
        using var output = new StringWriter { NewLine = "\n" };
        Dictionary<string, string> variables = new() { ["FLYMQ_DATA_DIR"] = data.Path };
        foreach (var (key, value) in settings.Select(setting => (setting.Key, setting.Value)).Concat(changes))
        {
            variables[$"FLYMQ_{key.Replace('.', '_').ToUpperInvariant()}"] = value;
        }

        await CommandLine.RunAsync(["config", "check"], new CommandOutput(output, output, variables), (_, _) =>
            throw new InvalidOperationException("The broker must not run.")
        );
        var lines = output.ToString().Split('\n');
        return string.Join('\n', lines.Where(line => !IsOtherWarning(line)));
    }

    /// <summary>Asserts that it has one problem, with this key, and shows no secret.</summary>
    public static void Names(string told, string key, string reason)
    {
        Assert.StartsWith($"flymq: 1 problem in the configuration:\n  {key} = ", told);
        Assert.Contains(reason, told);
        Assert.DoesNotContain("hunter2", told);
        Assert.DoesNotContain(FlyMQ.TestKit.Stores.LocalStore.Secret, told);
    }

    private static bool IsOtherWarning(string line) =>
        line.StartsWith("warning: ", StringComparison.Ordinal) && !line.Contains("bucket", StringComparison.Ordinal);
}
