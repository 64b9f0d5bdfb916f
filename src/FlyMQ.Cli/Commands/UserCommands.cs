using System.CommandLine;
using FlyMQ.Admin.Contracts;
using FlyMQ.Base.Text;
using FlyMQ.Cli.Connections;
using FlyMQ.Cli.Output;
using FlyMQ.Cli.Parsing;
using FlyMQ.Cli.Records;

namespace FlyMQ.Cli.Commands;

/// <summary><c>flymq-cli users</c>.</summary>
internal static class UserCommands
{
    public static Command Create() => new("users", "Users and their passwords.") { List(), Set(), Delete() };

    private static ApiCommand List() => new("list", "Lists users.", [Inputs.Filter], async run =>
        {
            var users = await run.Api.ListAsync<UserInfo>(new ApiPath("users").With("q", run.Get(Inputs.Filter)));
            run.Show(
                Answer.Of(
                    users,
                    all => Grid.Of(all, ("user", u => u.Name), ("mechanisms", u => Cell.List(u.Mechanisms))),
                    "No user was found. Create one: flymq-cli users set NAME"
                )
            );
        });

    private static ApiCommand Set() =>
        new(
            "set",
            "Creates a user or changes the password, for every mechanism. Asks for it, or reads a line of standard input.",
            [Names.User, Inputs.DryRun],
            async run =>
            {
                // Nobody should type a password twice, only to learn that the broker is down.
                await run.Api.GetAsync<Me>("me");
                var body = Json.Of(new SetPassword(await ReadPasswordAsync(run)));
                await run.ChangeAsync(async dry =>
                    Answer.Of(
                        await run.Api.SendAsync<ChangeResult>(HttpMethod.Put, PathOf(run).With("dry_run", dry), body)
                    )
                );
            }
        );

    private static ApiCommand Delete() =>
        new(
            "delete",
            "Deletes a user's passwords. Access rules and quotas stay.",
            [Names.User, Inputs.Yes, Inputs.DryRun],
            run => run.DeleteAsync(PathOf(run), $"Delete the user {run.Get(Names.User)}")
        );

    private static ApiPath PathOf(Invocation run) => ApiPath.Of("users", run.Get(Names.User));

    // There is no option for it, because other users of the machine can read command lines.
    private static async Task<string> ReadPasswordAsync(Invocation run)
    {
        var (terminal, user) = (run.Terminal, run.Get(Names.User));
        if (terminal.IsInputTerminal)
        {
            var typed = await terminal.ReadSecretAsync($"New password of {user}:", run.Cancellation);
            return typed == await terminal.ReadSecretAsync("Once more:", run.Cancellation)
                ? typed
                : throw new IOException("The two passwords differ. Nothing was changed.");
        }

        var bytes = await InputBuffer.ReadShortAsync(terminal.Input, isOneLine: false, run.Cancellation);
        var password = WrittenText.WithoutLineEnd(WrittenText.Read(bytes, "The password"));
        return password.Length > 0 && !password.Contains('\n')
            ? password
            : throw new IOException(
                "Standard input must be one line of text, the password: flymq-cli users set NAME < FILE"
            );
    }
}
