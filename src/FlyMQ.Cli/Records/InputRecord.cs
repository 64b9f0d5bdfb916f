using FlyMQ.Client.Admin;

namespace FlyMQ.Cli.Records;

/// <summary>A record to produce, and where it came from.</summary>
/// <param name="Bytes">Its size in the input.</param>
/// <param name="Line">Null if the whole input is the record.</param>
internal sealed record InputRecord(NewRecord Record, int Bytes, string Source, long? Line)
{
    public string Place => Line is null ? Source : $"line {Line} of {Source}";
}
