using System.Formats.Asn1;
using System.Net;
using System.Net.Security;
using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using FlyMQ.Security.Certificates;

namespace FlyMQ.Broker.Network.Tls;

/// <summary>
/// The certificates that listeners with TLS use. The files are read again when their contents change. While the new ones cannot be used, the old ones stay. Safe to use from any thread.
/// </summary>
internal sealed class TlsCertificates : IDisposable
{
    /// <summary>The most characters of a name in the log. A stranger chooses the names of a certificate.</summary>
    private const int MaxNameCharacters = 256;

    private readonly TlsOptions _options;
    private readonly NetworkEvents _events;
    private readonly TimeProvider _time;
    private readonly ITimer _timer;
    private readonly IReadOnlyList<string> _advertised;
    private volatile Loaded _now;
    private byte[]? _refused;
    private Loaded? _waiting;
    private string? _warned;
    private Loaded? _namesChecked;

    /// <param name="advertised">The hosts that clients of listeners with TLS are told to connect to.</param>
    /// <exception cref="InvalidDataException">A file cannot be read or used; the message names it.</exception>
    public TlsCertificates(TlsOptions options, NetworkEvents events, TimeProvider time, bool sharesProcess = false, IReadOnlyList<string>? advertised = null)
    {
        (_options, _events, _time) = (options, events, time);
        _advertised = advertised ?? [];
        if (!sharesProcess)
        {
            // It holds for all TLS of the process, and cannot be undone.
            CertificateCompression.TurnOff();
        }

        _now = Load(Contents());
        WarnOnce();
        _timer = time.CreateTimer(_ => Reload(), null, options.ReloadInterval, options.ReloadInterval);
    }

    /// <summary>When the first certificate of the broker's chain expires.</summary>
    public DateTimeOffset Expiry => _now.Validity.Expiry;

    /// <summary>The reason why the broker's chain is not valid now, as a sentence; null if it is.</summary>
    public string? Invalidity => _now.Validity.ProblemAt(_time.GetUtcNow());

    /// <summary>A sentence about an advertised host that the certificate is not for; null if it is for all.</summary>
    public string? MissingName => _now.MissingName;

    /// <summary>Whether a listener asks its clients for certificates.</summary>
    public bool AsksClients(bool hasSasl) => !hasSasl && _options.ClientCertificates != ClientCertificates.None;

    /// <param name="hasSasl">Whether clients of the listener show who they are by a password, and not by a certificate.</param>
    /// <param name="tryKeep">Grants the memory that a valid client's certificates take beyond the usual. Without it the client is refused.</param>
    /// <param name="refuse">Is told if the client is refused.</param>
    public SslServerAuthenticationOptions ForClient(IPEndPoint remote, bool hasSasl, Func<long, bool> tryKeep, CertificateRefusal refuse)
    {
        var now = _now;
        return !AsksClients(hasSasl)
            ? new SslServerAuthenticationOptions { ServerCertificateContext = now.Context }
            : new SslServerAuthenticationOptions
            {
                ServerCertificateContext = now.Context,
                ClientCertificateRequired = true,
                // A resumed session does not show the certificate again.
                AllowTlsResume = false,
                CertificateChainPolicy = now.Authorities.Policy,
                RemoteCertificateValidationCallback = (_, shown, chain, errors) => Accepts(remote, now.Authorities, shown, chain, errors, tryKeep, refuse),
            };
    }

    /// <summary>For HTTP/1.1. Kestrel writes the protocols of a listener into its options, so these are not shared with the other listeners.</summary>
    public SslServerAuthenticationOptions ForHttp => _now.ForHttp;

    public void Dispose() => _timer.Dispose();

    private bool Accepts(IPEndPoint remote, ClientAuthorities authorities, X509Certificate? shown, X509Chain? chain, SslPolicyErrors errors, Func<long, bool> tryKeep, CertificateRefusal refuse)
    {
        if (shown is null)
        {
            if (_options.ClientCertificates == ClientCertificates.Requested)
            {
                return true;
            }

            const string missing = "the client has shown no certificate (security.tls.client_auth).";
            _events.Refused(remote, missing);
            refuse(remote, subject: null, missing);
            return false;
        }

        var faults = errors == SslPolicyErrors.RemoteCertificateChainErrors ? authorities.FaultsOf(chain!) : (X509ChainStatusFlags?)null;
        var reason = errors == SslPolicyErrors.None || faults == X509ChainStatusFlags.NoError
            ? WeakCertificates.WeaknessOf([.. chain!.ChainElements.Select(element => element.Certificate)])
            : faults?.ToString() ?? errors.ToString();
        reason ??= KeepOrRefuse((X509Certificate2)shown, chain!, tryKeep);
        if (reason is null)
        {
            return true;
        }

        _events.ClientCertificateRefused(remote, Cut(shown.Subject), Cut(shown.Issuer), reason);
        refuse(remote, SubjectOf((X509Certificate2)shown), $"the certificate from '{Cut(shown.Issuer)}' is refused: {reason}");
        // TLS leaves what it has shown us to the finalizer. A stranger's certificate may hold many MiB of OpenSSL until then.
        foreach (var certificate in chain?.ChainElements.Select(element => element.Certificate).Concat(chain.ChainPolicy.ExtraStore) ?? [])
        {
            certificate.Dispose();
        }

        shown.Dispose();
        return false;
    }

    /// <returns>Null if the connection can keep the client's certificates, or else the reason why not.</returns>
    private static string? KeepOrRefuse(X509Certificate2 shown, X509Chain chain, Func<long, bool> tryKeep)
    {
        // The extra store has all that the client has sent, whether the chain needs it or not.
        var weight = chain.ChainPolicy.ExtraStore.Append(shown).DistinctBy(certificate => certificate.Handle).Sum(CertificateWeight.Of);
        return weight > CertificateWeight.Max ? "the CRL distribution points in the client's certificates are malformed, or would take too much memory"
            : tryKeep(CertificateWeight.ExtraMemoryOf(weight)) ? null
            : "the client's certificates are large, and connections have too little memory left (network.connection_memory_bytes)";
    }

    private static string Cut(string name) => name[..Math.Min(name.Length, MaxNameCharacters)];

    private static string SubjectOf(X509Certificate2 shown)
    {
        try
        {
            return Cut(SubjectName.Of(shown.SubjectName));
        }
        catch (AsnContentException)
        {
            return Cut(shown.Subject);
        }
    }

    private void Reload()
    {
        byte[]? contents = null;
        try
        {
            contents = Contents();
            if (contents.AsSpan().SequenceEqual(_now.Contents))
            {
                (_waiting, _refused) = (null, null);
            }
            else if (!contents.AsSpan().SequenceEqual(_refused))
            {
                Replace(_waiting is { } waiting && contents.AsSpan().SequenceEqual(waiting.Contents) ? waiting : Load(contents));
            }
        }
        catch (InvalidDataException e)
        {
            // Whoever renews the files may not be done yet.
            _refused = contents;
            _events.CertificatesRefused(e.Message, _now.Validity.Expiry);
        }

        WarnOnce();
    }

    // A certificate that is worse than the one in use waits. Its time may come, or the other one may expire.
    private void Replace(Loaded next)
    {
        var now = _time.GetUtcNow();
        if (!next.Validity.IsWorseThan(_now.Validity, now))
        {
            (_now, _waiting, _refused) = (next, null, null);
            _events.CertificatesLoaded(_options.CertificateFile!, next.Validity.Expiry);
        }
        else if (!ReferenceEquals(next, _waiting))
        {
            _waiting = next;
            _events.CertificatesRefused(next.Validity.ProblemAt(now)!, _now.Validity.Expiry);
        }
    }

    private void WarnOnce()
    {
        var invalidity = Invalidity;
        if (invalidity is not null && invalidity != _warned)
        {
            _events.CertificateInvalid(invalidity);
        }

        _warned = invalidity;
        if (!ReferenceEquals(_now, _namesChecked) && MissingName is { } missing)
        {
            _events.CertificateInvalid(missing);
        }

        _namesChecked = _now;
    }

    /// <summary>A hash over all files: a new certificate may be as long and as old as the one before.</summary>
    private byte[] Contents()
    {
        using var hash = IncrementalHash.CreateHash(HashAlgorithmName.SHA256);
        foreach (var path in new[] { _options.CertificateFile, _options.KeyFile, _options.ClientAuthoritiesFile })
        {
            if (path is not null)
            {
                hash.AppendData(CertificateFiles.BytesOf(path));
            }
        }

        return hash.GetHashAndReset();
    }

    private Loaded Load(byte[] contents)
    {
        var context = CertificateFiles.Load(_options.CertificateFile!, _options.KeyFile!, _options.KeyPassword);
        var authorities = _options.ClientAuthoritiesFile is { } path ? CertificateFiles.CertificatesOf(path) : null;
        return new Loaded(
            contents,
            new ChainValidity(_options.CertificateFile!, [context.TargetCertificate, .. context.IntermediateCertificates]),
            new SslServerAuthenticationOptions { ServerCertificateContext = context, ApplicationProtocols = [SslApplicationProtocol.Http11] },
            context,
            new ClientAuthorities(authorities, _time),
            MissingNameOf(new CertificateNames(context.TargetCertificate)));
    }

    private string? MissingNameOf(CertificateNames names) => _advertised.FirstOrDefault(host => !names.Covers(host)) is { } missing
        ? $"Clients are told to connect to {missing}, but the certificate in {_options.CertificateFile} is for {names}. Put one of its names into advertised_listeners, or get a certificate for {missing}."
        : null;

    private sealed record Loaded(
        byte[] Contents, ChainValidity Validity, SslServerAuthenticationOptions ForHttp, SslStreamCertificateContext Context, ClientAuthorities Authorities, string? MissingName);
}
