using System.Diagnostics;
using FlyMQ.Schedules;

// The build starts this program to have it rewrite itself and the broker (FlyMQ.Schedules.csproj).
if (args is ["--rewrite", var target, .. var sources])
{
    Rewriting.Rewrite(sources, target);
    return 0;
}

// Only one thread runs at a time under Coyote, and it is handed on much quicker on one core.
if (OperatingSystem.IsLinux())
{
    using var process = Process.GetCurrentProcess();
    process.ProcessorAffinity &= -process.ProcessorAffinity;
}

return await Xunit.Runner.InProc.SystemConsole.ConsoleRunner.Run(args);
