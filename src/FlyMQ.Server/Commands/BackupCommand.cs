using System.CommandLine;
using FlyMQ.Base.Platforms;
using FlyMQ.Hosting.Options;
using FlyMQ.Hosting.Running;

namespace FlyMQ.Server.Commands;

/// <summary><c>flymq backup FOLDER</c>.</summary>
internal static class BackupCommand
{
    /// <param name="withOptions">Loads the configuration, and calls the function if it is good. Returns the exit code.</param>
    public static Command Create(
        CommandOutput output,
        Func<ParseResult, Func<BrokerOptions, int>, Task<int>> withOptions
    )
    {
        var folder = new Argument<string>("folder") { Description = "A new folder for the copy." };
        folder.Validators.Add(given =>
        {
            // The parser would take an unknown flag for the folder.
            if (given.Tokens is [{ Value: "" or ['-', ..] }])
            {
                given.AddError($"\"{given.Tokens[0].Value}\" is no folder; accepted: flymq backup FOLDER");
            }
        });
        var command = new Command(
            "backup",
            "Copies a single node's data folder as it is at one moment, also while the broker runs."
        )
        {
            folder,
        };
        command.SetAction(parsed =>
            withOptions(parsed, options => Run(options, parsed.GetRequiredValue(folder), output))
        );
        return command;
    }

    private static int Run(BrokerOptions options, string target, CommandOutput output)
    {
        try
        {
            // The copy keeps all segments open, and a login's limit is often 1,024 files.
            _ = Platform.Process.RaiseHandleLimit();
            FolderBackup.Write(options, target);
            output.Out.WriteLine($"Copied {Path.GetFullPath(options.DataDir)} to {Path.GetFullPath(target)}.");
            return CommandLine.Ok;
        }
        catch (Exception error)
            when (error is IOException or UnauthorizedAccessException or InvalidDataException or StartException)
        {
            output.Error.WriteLine($"flymq: No backup was made. {error.Message}");
            return CommandLine.Failed;
        }
    }
}
