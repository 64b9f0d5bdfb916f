namespace FlyMQ.TestKit.Processes;

/// <summary>Programs the suite needs from the machine; a test that lacks one is skipped, or fails in CI, with the name of what to install.</summary>
internal static class Programs
{
    private static readonly Dictionary<string, string> Packages = new()
    {
        ["unshare"] = "util-linux",
        ["pgrep"] = "procps",
        ["dotnet-counters"] = "none: dotnet tool install --global dotnet-counters",
        ["ip"] = "iproute2",
        ["curl"] = "curl",
        ["chromium"] = "chromium",
        ["jq"] = "jq",
        ["kcat"] = "kcat",
        ["openssl"] = "openssl",
        ["strace"] = "strace",
        ["rsyslogd"] = "rsyslog",
        ["nsenter"] = "util-linux",
        ["/usr/sbin/nginx"] = "nginx",
        ["node"] = "none: Node.js 26 from nodejs.org",
        ["npm"] = "none: Node.js 26 from nodejs.org",
        ["java"] = "default-jre-headless",
        ["javac"] = "default-jdk-headless",
        ["prometheus"] = "prometheus",
        ["promtool"] = "prometheus",
        ["/usr/bin/python3"] = "python3",
        ["/usr/lib/python3/dist-packages/prometheus_client/__init__.py"] = "python3-prometheus-client",
    };

    public static string Require(string program)
    {
        var path = Find(program);
        Installed.Require(path is not null, $"{program} is not installed (Debian package {Packages[program]})");
        return path;
    }

    public static string? Find(string program) => Path.IsPathRooted(program)
        ? File.Exists(program) ? program : null
        : (Environment.GetEnvironmentVariable("PATH") ?? "").Split(':').Select(folder => Path.Combine(folder, program)).FirstOrDefault(File.Exists);
}
