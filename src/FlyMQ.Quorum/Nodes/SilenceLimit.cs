namespace FlyMQ.Quorum.Nodes;

/// <summary>Decides from samples of a connection's byte count when a call has been silent for too long.</summary>
/// <remarks>
/// A proxy takes a large request into its buffers, and passes it on where no count shows it. So such a request gets
/// twice the longest silence of the last one. Without that, every repetition would fail in the same way.
/// </remarks>
internal sealed class SilenceLimit
{
    /// <summary>The samples in one period of allowed silence.</summary>
    public const int Samples = 8;

    private const int LargeBytes = 8 << 10,
        MostSamples = 64 * Samples;

    private int _allowedForLarge = Samples;
    private bool _isLarge;
    private long? _bytes;
    private int _silent;
    private int _longest;

    public void Begin(int requestBytes) =>
        (_isLarge, _bytes, _silent, _longest) = (requestBytes > LargeBytes, null, 0, 0);

    /// <param name="bytes">Changes whenever a byte moves.</param>
    /// <param name="isConnected">False until the handshake has ended.</param>
    /// <returns>True if the call is to be given up.</returns>
    public bool IsExceeded(long bytes, bool isConnected)
    {
        (_silent, _bytes) = (bytes == _bytes ? _silent + 1 : 0, bytes);
        if (!_isLarge || !isConnected)
        {
            return _silent >= Samples;
        }

        _longest = Math.Max(_longest, _silent);
        if (_silent < _allowedForLarge)
        {
            return false;
        }

        Adapt();
        return true;
    }

    public void NoteAnswer()
    {
        if (_isLarge)
        {
            // The next request may be larger than this one, so the allowance falls in steps.
            _longest = Math.Max(_longest, _allowedForLarge / 4);
            Adapt();
        }
    }

    private void Adapt() => _allowedForLarge = Math.Clamp(2 * _longest, Samples, MostSamples);
}
