using System.CommandLine;
using System.Net;
using System.Net.Sockets;
using FlyMQ.Broker.Network;
using FlyMQ.Hosting.Options;

namespace FlyMQ.Server.Commands;

/// <summary><c>flymq health</c>: asks this node's health endpoint, for an image that has no curl.</summary>
internal static class HealthCommand
{
    private const int MaxAnswerBytes = 16 * 1024;

    private static readonly TimeSpan Patience = TimeSpan.FromSeconds(4);

    /// <param name="load">Loads the configuration.</param>
    public static Command Create(CommandOutput output, Func<ParseResult, EffectiveConfig> load)
    {
        var live = new Option<bool>("--live") { Description = "Ends with 1 only if a restart would help." };
        var command = new Command("health", "Asks this node whether it is ready for clients. Ends with 1 if not.")
        {
            live,
        };
        command.SetAction(async parsed =>
        {
            var problem = await ProblemAsync(load(parsed), parsed.GetValue(live) ? "live" : "ready");
            output.Out.WriteLine(problem ?? "OK");
            // Docker reserves the code 2.
            return problem is null ? CommandLine.Ok : CommandLine.Failed;
        });
        return command;
    }

    // Other keys may look wrong, because a health check lacks the broker's flags and perhaps its secrets.
    private static async Task<string?> ProblemAsync(EffectiveConfig config, string probe)
    {
        string TextOf(OptionKey key) => config.Entries.Single(entry => entry.Key == key).Text;

        if (config.Problems.FirstOrDefault(p => p.Key is "--config" || p.Key == HealthKeys.Listen.Name) is { } wrong)
        {
            return $"{wrong}";
        }

        if (bool.TryParse(TextOf(HealthKeys.Enabled), out var isEnabled) && !isEnabled)
        {
            return $"There is nobody to ask, because {HealthKeys.Enabled.Name} is off.";
        }

        _ = ListenAddress.TryParse(TextOf(HealthKeys.Listen), out var listen);
        try
        {
            var address = listen.IsEveryAddress ? IPAddress.Loopback : listen.Required.Address;
            using var http = new HttpClient(new SocketsHttpHandler { UseProxy = false, AllowAutoRedirect = false })
            {
                Timeout = Patience,
                MaxResponseContentBufferSize = MaxAnswerBytes,
            };
            using var answer = await http.GetAsync(new Uri($"http://{new IPEndPoint(address, listen.Port)}/{probe}"));
            var text = string.Concat((await answer.Content.ReadAsStringAsync()).Where(c => !char.IsControl(c)));
            return (answer.StatusCode, text) switch
            {
                (HttpStatusCode.OK, "OK") => null,
                (HttpStatusCode.ServiceUnavailable, _) => text,
                _ => $"Another program than FlyMQ answers at {listen} ({HealthKeys.Listen.Name}).",
            };
        }
        catch (Exception error) when (error is HttpRequestException or SocketException or TaskCanceledException)
        {
            return $"No broker answers at {listen} ({HealthKeys.Listen.Name}): {error.Message}";
        }
    }
}
