using System.Globalization;
using FlyMQ.Metadata;
using FlyMQ.Protocol;
using FlyMQ.Records;
using FlyMQ.Tiering.Formats;

namespace FlyMQ.Tiering.Restoring;

/// <param name="Place">In the listing of its <see cref="CatalogHistory"/>.</param>
/// <param name="WrittenAtMs">By the store's clock, since 1970.</param>
public sealed record LoadedCatalog(int Place, long WrittenAtMs, CatalogContent Content)
{
    private readonly Dictionary<TopicIdPartition, SavedEnd> _ends = Content.Savepoint.Ends.ToDictionary(end => end.Id);

    /// <summary>Stands for the time before a cluster's first catalog, which every partition reaches.</summary>
    public static LoadedCatalog BeforeTheFirst => new(-1, 0, new(ClusterImage.Empty, [], Savepoint.None));

    public ClusterImage Image => Content.Image;

    public string TimeText => Place < 0 ? "the beginning of the backup" : CatalogHistory.TextOf(WrittenAtMs);

    public SavedEnd? EndOf(TopicIdPartition partition) => _ends.GetValueOrDefault(partition);

    /// <summary>The topic has left the trash, so a sweep deletes its objects whichever catalog names them.</summary>
    public bool HasGivenUp(Guid topicId) =>
        TopicOrNull(topicId) is null && Image.Tiers?.GivenUp.Any(topic => topic.Id == topicId) == true;

    /// <summary>A topic that exists, or is in the trash.</summary>
    public TopicImage? TopicOrNull(Guid id) => Image.TopicOrNull(id) ?? Image.Tiers?.Trash.Find(id)?.Topic;
}

/// <summary>
/// The catalogs of one cluster, for one restore. It goes past those that are damaged, and notes that. Its methods throw
/// <see cref="RestoreException"/> and <see cref="ObjectStoreException"/>.
/// </summary>
/// <param name="listed">In the order of their versions.</param>
public sealed class CatalogHistory(Bucket bucket, List<ListedCatalog> listed)
{
    /// <summary>A savepoint lacks a partition while its leader changes. So many earlier ones are tried instead.</summary>
    private const int StepsBack = 5;

    private readonly HashSet<int> _damaged = [];
    private LoadedCatalog? _last;

    public Bucket Bucket => bucket;

    public IReadOnlyList<ListedCatalog> Listed => listed;

    /// <summary>What the operator should know about this restore, in sentences.</summary>
    public List<string> Notes { get; } = [];

    public static string TextOf(long unixMs) =>
        unixMs is >= 0 and <= 253_402_300_799_999
            ? DateTimeOffset
                .FromUnixTimeMilliseconds(unixMs)
                .ToString("yyyy-MM-dd'T'HH:mm:ss.fff'Z'", CultureInfo.InvariantCulture)
            : $"{unixMs}";

    /// <summary>The catalogs of a running cluster on which a restore may still rely.</summary>
    public static async Task<CatalogHistory> OfOwnAsync(Bucket bucket, Func<ClusterImage> image)
    {
        var listed = await bucket.ListCatalogsAsync().ConfigureAwait(false);
        var tiers = image().Tiers;
        listed.RemoveAll(each => !(each.Id.Version >= tiers?.KeptFrom) || tiers.IsStranger(each.Id));
        return new CatalogHistory(bucket, listed);
    }

    /// <summary>
    /// The last catalog at or before a time; −1 if there is none. Where the store's clock has jumped, it is the first one with
    /// which the most stamps agree. Pure.
    /// </summary>
    public static int PlaceAt(IReadOnlyList<ListedCatalog> catalogs, long atMs)
    {
        var (best, bestVotes, votes) = (-1, int.MinValue, 0);
        foreach (var (place, catalog) in catalogs.Index())
        {
            // The clock has gone back, so this one may be from any later time.
            if (best == place - 1 && best >= 0 && catalog.WrittenAtMs < catalogs[best].WrittenAtMs)
            {
                continue;
            }

            var isBefore = catalog.WrittenAtMs <= atMs;
            votes += isBefore ? 1 : -1;
            (best, bestVotes) = isBefore && votes > bestVotes ? (place, votes) : (best, bestVotes);
        }

        return best;
    }

    /// <summary>Stands for the running cluster's image, which comes after all its catalogs.</summary>
    public LoadedCatalog Live(ClusterImage image, long nowMs) =>
        new(listed.Count, nowMs, new(image, [], Savepoint.None));

    public async Task<LoadedCatalog> NewestAsync() => await LastFromAsync(listed.Count - 1).ConfigureAwait(false);

    /// <summary>The last catalog at or before a time, or shortly before that one if it does not know where some topics ended.</summary>
    public async Task<LoadedCatalog> AtAsync(long atMs, Func<ClusterImage, IEnumerable<TopicImage>> topicsOf)
    {
        var place = PlaceAt(listed, atMs);
        if (place < 0)
        {
            throw new RestoreException(
                ErrorCode.ResourceNotFound,
                $"The bucket has no catalog from {TextOf(atMs)} or before."
                    + (listed is [var first, ..] ? $" Its oldest is from {TextOf(first.WrittenAtMs)}." : "")
            );
        }

        var last = await LastFromAsync(place).ConfigureAwait(false);
        var found = await FindAsync(last.Place, step: -1, each => each.Place < last.Place - StepsBack || HasEnds(each))
            .ConfigureAwait(false);
        return found?.Place >= last.Place - StepsBack ? found : last;

        bool HasEnds(LoadedCatalog catalog) =>
            topicsOf(catalog.Image).ToList() is var topics
            && (topics.Count > 0 || catalog.Place == last.Place)
            && topics.TrueForAll(topic =>
                catalog.Image.TopicOrNull(topic.Id) is null
                || Enumerable
                    .Range(0, topic.Pointers.Length)
                    .All(index => catalog.EndOf(new(topic.Id, index)) is not null)
            );
    }

    /// <summary>Goes through the catalogs from a place on, and gives the first that is wanted.</summary>
    /// <param name="step">1 or −1.</param>
    public async Task<LoadedCatalog?> FindAsync(int place, int step, Func<LoadedCatalog, bool> isWanted)
    {
        for (
            place = step < 0 ? Math.Min(place, listed.Count - 1) : place;
            place >= 0 && place < listed.Count;
            place += step
        )
        {
            if (await TryLoadAsync(place).ConfigureAwait(false) is { } catalog && isWanted(catalog))
            {
                return catalog;
            }
        }

        return null;
    }

    /// <summary>The place of the last catalog before an image version.</summary>
    public int PlaceBefore(long version) => listed.FindLastIndex(each => each.Id.Version < version);

    /// <summary>The place of the last catalog in which a topic is not in the trash yet, by bisection.</summary>
    public async Task<int> PlaceBeforeDeletionAsync(Guid topicId)
    {
        var (before, after) = (-1, listed.Count);
        while (before + 1 < after)
        {
            var middle = (before + after) / 2;
            var catalog = await TryLoadAsync(middle).ConfigureAwait(false);
            (before, after) = catalog?.Image.Tiers?.Trash.Find(topicId) is null ? (middle, after) : (before, middle);
        }

        return before;
    }

    private async Task<LoadedCatalog> LastFromAsync(int place)
    {
        var found = await FindAsync(place, step: -1, static _ => true).ConfigureAwait(false)
            ?? throw new RestoreException(
                ErrorCode.KafkaStorageError,
                $"No catalog can be read. {string.Join(' ', Notes.Take(3))}"
            );
        if (found.Place != place)
        {
            Notes.Add(
                $"The catalog of {TextOf(found.WrittenAtMs)} is used instead of that of {TextOf(listed[place].WrittenAtMs)}. "
                    + "Uploads and changes between the two are missing."
            );
        }

        return found;
    }

    private async Task<LoadedCatalog?> TryLoadAsync(int place)
    {
        if (_last?.Place == place || _damaged.Contains(place))
        {
            return _damaged.Contains(place) ? null : _last;
        }

        var (id, bytes, writtenAtMs) = listed[place];
        try
        {
            var content = await bucket.GetCatalogAsync(id, bytes).ConfigureAwait(false);
            return MetadataVersions.Of(content.Image) <= MetadataVersions.Latest
                ? _last = new LoadedCatalog(place, writtenAtMs, content)
                : throw new RestoreException(
                    ErrorCode.InvalidRequest,
                    $"A later release has written the catalog {bucket.Keys.Of(id)}. Restore with that release."
                );
        }
        catch (ObjectStoreException e) when (e.Fault is ObjectFault.Missing or ObjectFault.Damaged)
        {
            _damaged.Add(place);
            Notes.Add(e.Message);
            return null;
        }
    }
}
