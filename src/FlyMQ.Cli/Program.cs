using FlyMQ.Cli;
using FlyMQ.Cli.Terminals;

return await CommandLine.RunAsync(args, Terminal.OfProcess(), CancellationToken.None);
