using FlyMQ.Admin.Contracts;
using FlyMQ.Admin.Trails;
using FlyMQ.Base.Files;
using FlyMQ.Security.Audit;
using FlyMQ.Security.Audit.Reading;

namespace FlyMQ.Admin.Nodes;

/// <summary>Verifies this node's audit trail against the last line that the broker remembers.</summary>
public sealed class TrailChecker(IFiles files, string folder, AuditTrail trail, TrailReaders readers)
{
    /// <summary>The last line may be in the middle of its write.</summary>
    private const int Attempts = 5;

    public async Task<TrailCheck> CheckAsync(int node, CancellationToken aborted)
    {
        TrailVerification? result = null;
        try
        {
            for (var i = 0; i < Attempts && result is null or { Problem.IsUnfinished: true }; i++)
            {
                await readers.RunAsync(_ => result = Verify(), aborted);
            }
        }
        catch (Exception error) when (error is IOException or InvalidDataException or UnauthorizedAccessException)
        {
            return new TrailCheck(node, 0, 0, 0, "", $"The trail cannot be read: {error.Message}");
        }

        var problem = result!.Problem is { } found ? $"{found.File}, line {found.Line}: {found.Text}" : null;
        return new TrailCheck(node, result.Lines, result.FirstSeq, result.Last.Seq, result.Last.Hash ?? "", problem);
    }

    private TrailVerification Verify() =>
        TrailVerifier.Verify(
            files,
            folder,
            CheckpointKey.Read(files, Path.Combine(folder, CheckpointKey.FileName)),
            trail.Head
        );
}
