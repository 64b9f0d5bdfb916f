using System.CommandLine;
using System.Net.Sockets;
using FlyMQ.Load.Compare;

namespace FlyMQ.Load.Mirror;

/// <summary>Runs the parts of <see cref="MirrorCosts"/>.</summary>
internal static class MirrorCommand
{
    public static Command Create()
    {
        var binary = new Option<string>("--binary") { DefaultValueFactory = _ => "dist/flymq" };
        var rounds = new Option<uint>("--rounds") { DefaultValueFactory = _ => 3, Description = "Of the first copy" };
        var fill = new Option<double>("--fill-seconds")
        {
            DefaultValueFactory = _ => 4,
            Description = "For how long a producer writes what is then copied",
        };
        var seconds = new Option<double>("--seconds")
        {
            DefaultValueFactory = _ => 20,
            Description = "Of each measurement of lag and of idle partitions",
        };
        var partitions = new Option<int>("--idle-partitions") { DefaultValueFactory = _ => 1000 };
        var limit = new Option<uint>("--limit-seconds") { DefaultValueFactory = _ => 290 };
        var command = new Command("mirror", "Measures a mirror between two single nodes of FlyMQ")
        {
            binary,
            rounds,
            fill,
            seconds,
            partitions,
            limit,
        };
        command.SetAction(parsed =>
        {
            using var interruption = new Interruption(TimeSpan.FromSeconds(parsed.GetValue(limit)));
            var work = Directory.CreateTempSubdirectory("flymq-mirror-");
            try
            {
                using var costs = new MirrorCosts(
                    Path.GetFullPath(parsed.GetValue(binary)!),
                    work.FullName,
                    interruption.Token
                );
                costs.Start();
                Console.WriteLine("| what | FlyMQ |\n|---|---|");
                // The others leave the disk busy.
                costs.OfIdlePartitions(parsed.GetValue(partitions), parsed.GetValue(seconds));
                costs.OfLag(parsed.GetValue(seconds));
                costs.OfFirstCopy((int)parsed.GetValue(rounds), parsed.GetValue(fill));
                return 0;
            }
            catch (Exception e)
                when (e is IOException or SocketException or HttpRequestException or OperationCanceledException)
            {
                Console.Error.WriteLine(interruption.Token.IsCancellationRequested ? "Interrupted." : e.Message);
                return 1;
            }
            finally
            {
                work.Delete(recursive: true);
            }
        });
        return command;
    }
}
