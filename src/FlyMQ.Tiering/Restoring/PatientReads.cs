namespace FlyMQ.Tiering.Restoring;

/// <summary>
/// The bucket as <c>flymq restore</c> sees it: it can only be read, and a call without an answer is repeated. A restore
/// makes a call for each partition, and one slow answer must not end it.
/// </summary>
/// <param name="pauseAsync">Hears of a failure, and waits before the next attempt.</param>
internal sealed class PatientReads(IObjectStore store, Func<ObjectStoreException, Task> pauseAsync)
    : PatientStore(store, Attempts, (failure, _) => pauseAsync(failure))
{
    private const int Attempts = 4;

    protected override Task ChangeAsync(Func<Task> change) =>
        throw new NotSupportedException("A restore only reads its source.");
}
