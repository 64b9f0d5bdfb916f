namespace FlyMQ.Base.Files;

/// <summary>.NET looks for the user's own certificates in the home folder, and no TLS works for a user without one.</summary>
public static class HomeFolder
{
    /// <summary>Gives a user id without a home, as containers often have, one that does not exist.</summary>
    public static void Ensure()
    {
        var known = Environment.GetFolderPath(
            Environment.SpecialFolder.UserProfile,
            Environment.SpecialFolderOption.DoNotVerify
        );
        if (string.IsNullOrEmpty(Environment.GetEnvironmentVariable("HOME")) && known is "" or "/")
        {
            Environment.SetEnvironmentVariable("HOME", "/nonexistent");
        }
    }
}
