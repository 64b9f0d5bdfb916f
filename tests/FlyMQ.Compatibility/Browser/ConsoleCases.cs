using Microsoft.Playwright;

namespace FlyMQ.Compatibility.Browser;

/// <summary>Runs many cases in one browser, whose start is dear. Each runs also if one before it has failed.</summary>
internal static class ConsoleCases
{
    public static async Task RunAsync(params Func<Task>[] cases)
    {
        List<string> failures = [];
        foreach (var one in cases)
        {
            try
            {
                await one();
            }
            catch (Exception error) when (error is Xunit.Sdk.XunitException or PlaywrightException or TimeoutException)
            {
                failures.Add($"{one.Method.Name}: {error.Message}");
            }
        }

        Assert.True(failures.Count == 0, string.Join("\n\n", failures));
    }
}
