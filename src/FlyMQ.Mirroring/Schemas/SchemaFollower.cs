using FlyMQ.Admin.Contracts;
using FlyMQ.Admin.Contracts.Registries;
using FlyMQ.Broker.Limits;
using FlyMQ.Client.Brokers;
using FlyMQ.Metadata.Mirrors;
using FlyMQ.Metadata.Schemas;
using FlyMQ.Mirroring.Control;
using FlyMQ.Mirroring.Copying;
using FlyMQ.Mirroring.Source;

namespace FlyMQ.Mirroring.Schemas;

/// <summary>
/// Copies the schemas of one mirror on one node: for the controller's rounds, for a promotion, and whenever fetched
/// records may name a new id. Callers take turns, and share a turn that has begun after their call.
/// </summary>
public sealed class SchemaFollower(MirrorCluster cluster, string name, Guid id) : ISchemaCopy, IAsyncDisposable
{
    /// <summary>What follows it in a partition's error may name a subject.</summary>
    public const string RecordsWait = "The records wait for their schemas.";

    /// <summary>Another node may copy the same change at the same time.</summary>
    private const int Attempts = 3;

    /// <summary>Records that wait do not make the source read again sooner.</summary>
    private static readonly TimeSpan FailureRest = TimeSpan.FromSeconds(1);

    private readonly CancellationTokenSource _ending = new();

    // A long reading does not hold up the question whether there is news.
    private readonly Lane<string?> _marks = new(cluster);
    private readonly Lane<Reading> _readings = new(cluster);

    /// <summary>The mirror's revision and the source's mark of the last reading that has brought all ids.</summary>
    private volatile Tuple<long, string?>? _covered;

    private TimeProvider Time => cluster.Node.Time;

    private MirrorImage? Mirror =>
        cluster.Node.Metadata.Image.Mirrors.GetValueOrDefault(name)
            is { IsPromoted: false, Settings.CopiesSchemas: true } found
        && found.Id == id
            ? found
            : null;

    /// <summary>Copies what a promotion must not leave behind.</summary>
    /// <param name="findings">Takes what is in the way.</param>
    public static async Task CatchUpAsync(
        MirrorCluster cluster,
        MirrorImage mirror,
        Findings findings,
        Findings warnings,
        CancellationToken cancellation
    )
    {
        if (cluster.Mirrors.SchemaCopies.Of(mirror.Id) is { } copy)
        {
            var (problems, notes) = await copy.CopyAsync(cancellation);
            findings.AddRange(problems, []);
            warnings.AddRange([], notes.Where(note => note.Reason == SchemaRules.Hidden));
        }
        else if (mirror is { Settings.CopiesSchemas: true, IsPromoted: false })
        {
            findings.Problem(Findings.Busy, "The schemas are not being copied yet.");
        }
    }

    /// <summary>Makes a problem of a failure to read a registry.</summary>
    /// <returns>False if it has failed.</returns>
    public static Task<bool> TryAsync(Findings findings, Func<Task> read) =>
        findings.TryAsync(async () =>
        {
            try
            {
                await read();
            }
            catch (RegistryLoginException error)
            {
                throw new RefusedException(Refusal.Authorization, error.Message, error);
            }
            catch (NoMemoryException error)
            {
                throw new IOException($"This node cannot parse the source's schemas now. {error.Message}", error);
            }
        });

    public async Task CoverAsync(CancellationToken cancellation)
    {
        if (Mirror is not { } mirror)
        {
            return;
        }

        using var limit = CancellationTokenSource.CreateLinkedTokenSource(cancellation, _ending.Token);
        var (asked, findings) = (Time.GetTimestamp(), new Findings());
        string? mark = null;
        try
        {
            await TryAsync(findings, async () =>
                mark = await _marks.RunAsync(
                    mirror,
                    _ => false,
                    asked,
                    open => open().MarkAsync(limit.Token),
                    limit.Token
                )
            );
            var obstacle = findings.Problems is [var first, ..] ? first.Summary : null;
            if (obstacle is null && !IsCovered())
            {
                obstacle = (
                    await _readings.RunAsync(mirror, Serves, asked, open => ReadAsync(open, limit.Token), limit.Token)
                ).Obstacle;
            }

            if (obstacle is not null)
            {
                throw new IOException($"{RecordsWait} {obstacle}");
            }
        }
        catch (OperationCanceledException error) when (!cancellation.IsCancellationRequested)
        {
            throw new IOException("The mirror copies schemas no more.", error);
        }

        bool IsCovered() => mark is not null && Tuple.Create(mirror.Revision, (string?)mark).Equals(_covered);

        bool Serves(Reading last) =>
            last.Obstacle is null ? IsCovered() : Time.GetElapsedTime(last.EndedAt) < FailureRest;
    }

    public async Task<(IReadOnlyList<MirrorFinding> Problems, IReadOnlyList<MirrorFinding> Notes)> CopyAsync(
        CancellationToken cancellation
    )
    {
        using var limit = CancellationTokenSource.CreateLinkedTokenSource(cancellation, _ending.Token);
        try
        {
            var findings = Mirror is { } mirror
                ? (
                    await _readings.RunAsync(
                        mirror,
                        _ => false,
                        Time.GetTimestamp(),
                        open => ReadAsync(open, limit.Token),
                        limit.Token
                    )
                ).Findings
                : new Findings();
            return (findings.Problems, findings.Notes);
        }
        catch (OperationCanceledException) when (!cancellation.IsCancellationRequested)
        {
            return ([new MirrorFinding(Findings.Busy, "The mirror copies schemas no more.")], []);
        }
    }

    /// <summary>Later calls fail.</summary>
    public async ValueTask DisposeAsync()
    {
        await _ending.CancelAsync();
        await _marks.CloseAsync();
        await _readings.CloseAsync();
    }

    private async Task<Reading> ReadAsync(Func<ISchemaSource> open, CancellationToken cancellation)
    {
        for (var attempt = 1; ; attempt++)
        {
            var (findings, doubts, isOutdated) = (new Findings(), new Findings(), false);
            await TryAsync(findings, async () =>
                isOutdated = !await TryFollowAsync(open, findings, doubts, cancellation)
            );
            if (isOutdated && attempt < Attempts)
            {
                continue;
            }

            if (isOutdated)
            {
                findings.Problem(Findings.Busy, "The schemas here keep changing while the source's are copied.");
            }

            // What this registry can never hold is no reason to stop the records.
            var obstacle = findings.Problems.FirstOrDefault(p =>
                p.Reason is not (SchemaRules.Refused or SchemaRules.SubjectDiffers)
            );
            _covered = obstacle is null ? _covered : null;
            findings.AddRange(doubts.Problems, []);
            return new Reading(findings, obstacle?.Summary, Time.GetTimestamp());
        }
    }

    /// <param name="doubts">Takes why only new ids are copied. Records do not wait for that: they prove the logs.</param>
    /// <returns>False if another change has come first.</returns>
    private async Task<bool> TryFollowAsync(
        Func<ISchemaSource> open,
        Findings findings,
        Findings doubts,
        CancellationToken cancellation
    )
    {
        var metadata = cluster.Node.Metadata;
        if (Mirror?.Revision is not { } revision)
        {
            return true;
        }

        var seen = metadata.Image.Version;
        var listing = await open().ReadAsync(metadata.Image.Schemas, cancellation)
            ?? throw new IOException(
                "The source tells no schemas any more. Name its registry with --schemas-from, or leave them out with --no-schemas."
            );
        if (Mirror is not { } mirror || mirror.Revision != revision)
        {
            return Mirror is null;
        }

        var changes = new SchemaChanges(cluster, mirror, findings, cancellation);
        await changes.ReserveIdsAsync(listing.NextId);
        var rules = new SchemaRules(metadata.Image, mirror, listing, findings);
        var steps = rules.Plan();
        var isSound = rules.OnlyAdds
            ? steps.Count == 0
                || open() is not BrokerSchemas brokers
                || await SourceHistory.TryMarkAsync(
                    cluster,
                    mirror,
                    request => brokers.AskAsync(request, cancellation),
                    doubts,
                    cancellation
                )
            : await SourceHistory.IsSoundAsync(cluster, null, mirror, Taking.Metadata, doubts, cancellation);
        if (!isSound)
        {
            steps = new SchemaRules(metadata.Image, mirror, listing, findings).PlanIds();
        }

        var isMade = await changes.TryMakeAsync(steps, seen);
        var isWhole =
            isMade && findings.Problems.All(p => p.Reason is SchemaRules.Refused or SchemaRules.SubjectDiffers);
        _covered = isWhole ? Tuple.Create(revision, listing.Mark) : _covered;
        return isMade;
    }

    /// <param name="Obstacle">Why records have to wait; null if they need not.</param>
    private sealed record Reading(Findings Findings, string? Obstacle, long EndedAt);

    /// <summary>A connection to the source's registry, and the last thing that it was used for. Its turn guards both.</summary>
    private sealed class Lane<T>(MirrorCluster cluster)
    {
        private readonly SemaphoreSlim _turn = new(1);
        private ISchemaSource? _source;
        private long _revision = -1;
        private (T Result, long BeganAt)? _last;

        /// <param name="serves">Whether the last result will do, although it is older than the call.</param>
        public async Task<T> RunAsync(
            MirrorImage mirror,
            Func<T, bool> serves,
            long askedAt,
            Func<Func<ISchemaSource>, Task<T>> run,
            CancellationToken cancellation
        )
        {
            await _turn.WaitAsync(cancellation);
            try
            {
                cancellation.ThrowIfCancellationRequested();
                if (_revision != mirror.Revision)
                {
                    _source?.Dispose();
                    (_source, _last, _revision) = (null, null, mirror.Revision);
                }

                if (_last is { } last && (last.BeganAt > askedAt || serves(last.Result)))
                {
                    return last.Result;
                }

                var beganAt = cluster.Node.Time.GetTimestamp();
                var result = await run(() => _source ??= SchemaSources.Open(mirror, cluster));
                _last = (result, beganAt);
                return result;
            }
            finally
            {
                _turn.Release();
            }
        }

        public async Task CloseAsync()
        {
            await _turn.WaitAsync();
            _source?.Dispose();
            _source = null;
            _turn.Release();
        }
    }
}
