using System.Diagnostics.CodeAnalysis;

namespace FlyMQ.TestKit;

/// <summary>Clients and tools that <c>./test.sh</c> or a test installs.</summary>
internal static class Installed
{
    /// <summary>Skips a test that lacks one. With <c>CI=true</c> it fails instead, because nobody reads the skips there.</summary>
    public static void Require([DoesNotReturnIf(false)] bool isThere, string reason)
    {
        Assert.True(isThere || Environment.GetEnvironmentVariable("CI") != "true", reason);
        Assert.SkipUnless(isThere, reason);
    }
}
