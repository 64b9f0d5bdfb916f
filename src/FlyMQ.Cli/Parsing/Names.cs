using System.CommandLine;
using System.CommandLine.Completions;
using FlyMQ.Admin.Contracts;
using FlyMQ.Cli.Connections;
using FlyMQ.Cli.Terminals;

namespace FlyMQ.Cli.Parsing;

/// <summary>Arguments that name what a broker has. A shell's completion asks the broker for them.</summary>
internal static class Names
{
    private static readonly TimeSpan Patience = TimeSpan.FromSeconds(5);

    public static Argument<string> Topic { get; } = Of<TopicInfo>("topic", "topics", topic => topic.Name);

    public static Argument<string> Group { get; } = Of<GroupInfo>("group", "groups", group => group.Id);

    /// <remarks>An empty name is not offered.</remarks>
    public static Argument<string> Queue { get; } =
        Of<GroupInfo>("queue", "groups", group => group.Type == "share" ? group.Id : "");

    public static Argument<string> User { get; } = Of<UserInfo>("user", "users", user => user.Name);

    public static Argument<string> Of<T>(string name, string list, Func<T, string> nameOf) =>
        new(name)
        {
            Description = $"The {name}'s name.",
            HelpName = name,
            CompletionSources = { context => Complete(context, list, nameOf) },
        };

    private static IEnumerable<CompletionItem> Complete<T>(
        CompletionContext context,
        string list,
        Func<T, string> nameOf
    )
    {
        // The help asks for completions too, with an empty context.
        if (context.ParseResult.CommandResult.Command is not ApiCommand || context.WordToComplete.StartsWith('-'))
        {
            return [];
        }

        try
        {
            using var deadline = new CancellationTokenSource(Patience);
            using var api = AdminCalls.Open(context.ParseResult, deadline.Token);
            var names = api.ListAsync<T>(list).GetAwaiter().GetResult().Select(nameOf);
            return
            [
                .. names
                    .Where(name => name.Length > 0 && SafeText.Of(name) == name)
                    .Select(name => new CompletionItem(name)),
            ];
        }
        catch (Exception error) when (error is IOException or OperationCanceledException or InvalidOperationException)
        {
            // A message would land in the line that is being typed. The command itself will tell.
            return [];
        }
    }
}
