namespace FlyMQ.Aspire.Hosting.Tests;

public sealed class PublicApiTests
{
    // App hosts are compiled against these lines. Add to them, and never change or remove one.
    [Fact]
    public void The_public_types_and_members_are_those_of_the_list()
    {
        var listed = File.ReadAllLines(Path.Combine(AppContext.BaseDirectory, "public-api.txt"));
        var today = PublicApi
            .Of("FlyMQ.Aspire.Hosting")
            .SelectMany(t => t.Value.Select(m => $"  {m}").Prepend(t.Key))
            .ToList();

        Assert.True(listed.SequenceEqual(today), $"The package offers:\n{string.Join('\n', today)}");
    }
}
