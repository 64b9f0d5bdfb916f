using System.Text;
using FlyMQ.Broker.Requests;

namespace FlyMQ.Broker.Tests.Telemetry;

public sealed class LabelTextTests
{
    [Fact]
    public void Short_text_is_whole() => Assert.Equal(new string('a', 127), LabelText.Bounded(new string('a', 127)));

    [Fact]
    public void Long_texts_keep_their_beginning_and_stay_different()
    {
        var beginning = new string('g', 32_000);
        string[] texts = [beginning, beginning + "1", beginning + "2", beginning[..128]];
        var cut = texts.Select(t => LabelText.Bounded(t)).ToList();
        Assert.All(cut, c => Assert.Equal(128, c.Length));
        Assert.All(cut, c => Assert.StartsWith(new string('g', 95) + "~", c, StringComparison.Ordinal));
        Assert.Distinct(cut);
        // Bytes and text of the same name are the same label.
        Assert.Equal(cut, texts.Select(t => LabelText.Bounded(Encoding.UTF8.GetBytes(t))));
    }

    // After a restart, and in another version, a series goes on under the same name.
    [Fact]
    public void Cut_text_is_the_same_for_ever() => Assert.Equal(
        new string('a', 95) + "~6836cf13bac400e9105071cd6af47084", LabelText.Bounded(new string('a', 128)));

    [Fact]
    public void Text_that_looks_like_a_cut_one_is_cut_itself()
    {
        var cut = LabelText.Bounded(new string('a', 500));
        Assert.NotEqual(cut, LabelText.Bounded(cut));
    }

    [Theory]
    [InlineData(0)]
    [InlineData(1)]
    public void Character_of_two_halves_is_not_divided(int before)
    {
        var cut = LabelText.Bounded(new string('x', before) + string.Concat(Enumerable.Repeat("\U0001F980", 200)));
        Assert.Equal(128, cut.Length);
        Assert.Equal(cut, Encoding.UTF8.GetString(Encoding.UTF8.GetBytes(cut)));
    }
}
