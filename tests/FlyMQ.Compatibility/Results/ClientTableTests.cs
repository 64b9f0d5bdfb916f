using FlyMQ.Compatibility.SideBySide;

namespace FlyMQ.Compatibility.Results;

public sealed class ClientTableTests
{
    [Fact]
    public void A_client_that_could_not_run_keeps_the_marks_it_has_on_the_page()
    {
        var whole = new ClientTable();
        whole.Add(ClientColumns.Kcat, Feature.Acks, TestResult.Passed);
        whole.Add(ClientColumns.JavaClient, Feature.Acks, TestResult.Passed);
        whole.Add(ClientColumns.JavaClient, Feature.Codecs, TestResult.Failed);

        var withoutJava = new ClientTable();
        withoutJava.Add(ClientColumns.Kcat, Feature.Acks, TestResult.Failed);
        withoutJava.Add(ClientColumns.JavaClient, Feature.Acks, TestResult.Skipped);

        var marks = new MarksBefore(withoutJava.ToMarkdown(whole.ToMarkdown("")));
        Assert.Equal(("✓", "✗"), (marks.Of(ClientColumns.JavaClient, Feature.Acks), marks.Of(ClientColumns.JavaClient, Feature.Codecs)));
        Assert.Equal("✗", marks.Of(ClientColumns.Kcat, Feature.Acks));
    }

    [Fact]
    public void A_new_table_leaves_the_rest_of_the_clients_page_as_it_is()
    {
        var page = File.ReadAllText(Path.Combine(Repository.Root, "docs/clients.md"));
        Assert.Contains("\n## Differences from Apache Kafka\n", page, StringComparison.Ordinal);
        Assert.Equal(page, new ClientTable().ToMarkdown(page));
    }

    /// <summary>With <c>FLYMQ_WRITE_DOCS=1</c> it writes the list there.</summary>
    [Fact]
    public void The_page_beside_the_comparison_lists_every_known_difference_from_Apache_Kafka()
    {
        var path = Path.Combine(Repository.Root, "tests/FlyMQ.Compatibility/SideBySide/README.md");
        if (Environment.GetEnvironmentVariable("FLYMQ_WRITE_DOCS") == "1")
        {
            File.WriteAllText(path, KnownDifferences.ToMarkdown());
        }

        Assert.Equal(KnownDifferences.ToMarkdown(), File.ReadAllText(path));
    }
}
