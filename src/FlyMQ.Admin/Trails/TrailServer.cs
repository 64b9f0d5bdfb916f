using System.Buffers;
using System.Runtime.CompilerServices;
using FlyMQ.Base.Files;
using FlyMQ.Quorum.Nodes;
using FlyMQ.Security.Audit.Reading;

namespace FlyMQ.Admin.Trails;

/// <summary>Lets other nodes read this node's trail. They have checked their client's rights.</summary>
public sealed class TrailServer(IFiles files, string folder, TrailReaders readers)
{
    private const int ExportBytes = 256 << 10;

    private readonly ConditionalWeakTable<INodePeer, Export> _exports = [];

    public async ValueTask HandleAsync(INodePeer peer, ReadOnlyMemory<byte> bytes, IBufferWriter<byte> answer)
    {
        var request = TrailRequest.Decode(bytes.ToArray());
        var page = new AuditPage([], Next: 0);
        switch (request.Kind)
        {
            case TrailRequestKind.Page:
                page = await PageAsync(request, peer.Closed).ConfigureAwait(false);
                break;
            case TrailRequestKind.BeginExport:
                var begun = new Export(files, folder, request.Query);
                _exports.Add(peer, begun);
                // Not on the thread of the socket, because it may have to wait for a read.
                peer.Closed.Register(() => Task.Run(begun.Dispose));
                break;
            case TrailRequestKind.ContinueExport when _exports.TryGetValue(peer, out var export):
                await readers.RunAsync(turn => page = export.Next(turn), peer.Closed).ConfigureAwait(false);
                break;
            default:
                throw new InvalidDataException($"The connection has begun no export, or {request.Kind} is unknown.");
        }

        using var json = new MemoryStream();
        page.Write(json);
        answer.Write(json.GetBuffer().AsSpan(0, (int)json.Length));
    }

    public async Task<AuditPage> PageAsync(TrailRequest request, CancellationToken gone)
    {
        AuditPage? page = null;
        await readers
            .RunAsync(
                turn =>
                    page = AuditReader.PageByTime(
                        files,
                        folder,
                        request.Query,
                        request.Limit,
                        request.Cursor,
                        request.OldestFirst,
                        turn.Pass
                    ),
                gone
            )
            .ConfigureAwait(false);
        return page!;
    }

    public IEnumerable<AuditRecord> All(AuditQuery query, ReadingTurn turn) =>
        AuditReader.All(files, folder, query, turn.Pass);

    /// <summary>
    /// Keeps the trail's files open between two requests. The lock keeps them from being closed during one.
    /// </summary>
    private sealed class Export : IDisposable
    {
        private readonly Lock _gate = new();
        private readonly IEnumerator<AuditRecord> _records;
        private ReadingTurn? _turn;
        private bool _isDisposed;

        public Export(IFiles files, string folder, AuditQuery query) =>
            _records = AuditReader.All(files, folder, query, () => _turn!.Pass()).GetEnumerator();

        public AuditPage Next(ReadingTurn turn)
        {
            lock (_gate)
            {
                if (_isDisposed)
                {
                    throw new OperationCanceledException();
                }

                _turn = turn;
                List<AuditRecord> records = [];
                for (var bytes = 0; bytes < ExportBytes; bytes += records[^1].Line.Length)
                {
                    if (!_records.MoveNext())
                    {
                        return new AuditPage(records, Next: null);
                    }

                    records.Add(_records.Current);
                }

                return new AuditPage(records, records[^1].Seq);
            }
        }

        public void Dispose()
        {
            lock (_gate)
            {
                _isDisposed = true;
                _records.Dispose();
            }
        }
    }
}
