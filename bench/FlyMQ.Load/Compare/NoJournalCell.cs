using FlyMQ.Base.Files;

namespace FlyMQ.Load.Compare;

/// <summary>
/// The writes of a broker that has no journal, and flushes its segments before it answers. A round appends all requests that the load has in flight, to the files in turn. One call flushes
/// them all. The next round's requests cost nothing here, because there is no network and no broker.
/// </summary>
internal sealed class NoJournalCell(string name, string title, int segments, Settings load) : Cell(name, title, quick: false)
{
    public override bool IsOfBroker => false;

    public override Figures Measure(Contestant contestant) => ScratchSegments.Measure(contestant, segments, (folder, files) =>
    {
        var (requests, batch) = (load.Connections * load.InFlight, new byte[load.BatchRecords * load.RecordBytes]);
        Random.Shared.NextBytes(batch);
        OsFiles.Instance.SyncAll(folder);
        ReadOnlyMemory<byte>[] ofOneFile = [.. Enumerable.Repeat(batch, requests)];
        return FlushedRounds.Measure(contestant, requests * batch.Length, round =>
        {
            // A single file gets large pieces, so they go past the page cache as in the cell with a journal.
            if (files is [var only])
            {
                if (!only.TryWriteDirect(ofOneFile, round * requests * batch.Length))
                {
                    throw new IOException("The file system has no direct writes.");
                }

                only.Flush();
                return;
            }

            for (var request = round * requests; request < (round + 1) * requests; request++)
            {
                var (file, position) = (files[(int)(request % segments)], request / segments * batch.Length);
                file.Write(batch, position);
                file.StartWriteBack(position, batch.Length);
            }

            OsFiles.Instance.SyncAll(folder);
        });
    });
}
