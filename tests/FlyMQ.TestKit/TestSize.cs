namespace FlyMQ.TestKit;

/// <summary>
/// The amount of work for a test that runs in both suites: a little in <c>./test.sh</c>, and all of it in
/// <c>./test.sh long</c>, which sets <c>FLYMQ_LONG=1</c> and finds the test by <c>[Trait("scaled", PART)]</c>.
/// </summary>
internal static class TestSize
{
    /// <summary>A number of seeds, rounds or records.</summary>
    public static int Of(int quick, int full)
    {
        if (TestContext.Current.TestCase is { Traits: var traits })
        {
            Assert.True(
                traits.ContainsKey("scaled") || traits.ContainsKey("long"),
                "This test needs [Trait(\"scaled\", PART)], or ./test.sh long never runs it at its full size."
            );
        }

        return Environment.GetEnvironmentVariable("FLYMQ_LONG") == "1" ? full : quick;
    }

    /// <summary>The rows of a theory. The quick suite runs the first <paramref name="quick"/> of them.</summary>
    public static T[] Rows<T>(int quick, params T[] rows) => rows[..Of(quick, rows.Length)];
}
