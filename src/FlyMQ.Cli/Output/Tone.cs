namespace FlyMQ.Cli.Output;

/// <summary>How a terminal shows a text. The text must say the same without colour.</summary>
internal enum Tone
{
    Plain,
    Heading,
    Good,
    Warning,
    Bad,
}
