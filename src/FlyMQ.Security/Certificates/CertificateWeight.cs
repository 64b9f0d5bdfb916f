using System.Formats.Asn1;
using System.Security.Cryptography.X509Certificates;

namespace FlyMQ.Security.Certificates;

/// <summary>
/// The bytes that OpenSSL decodes of a client's certificates, and keeps until the connection ends. It keeps all that the client has sent, also those that no authority has signed.
/// </summary>
public static class CertificateWeight
{
    /// <summary>Twice what a handshake may have. Only copies of an issuer's name can lead above it.</summary>
    public const int Max = 64 << 10;

    /// <summary>The weight of a usual chain, which is part of what each encrypted connection counts with.</summary>
    private const int Ordinary = 4 << 10;

    /// <summary>The memory for a byte of the densest certificate.</summary>
    private const int MemoryOfByte = 40;

    private const string DistributionPoints = "2.5.29.31";

    private static readonly Asn1Tag PointName = new(TagClass.ContextSpecific, 0), RelativeName = new(TagClass.ContextSpecific, 1);

    /// <summary>The bytes of a certificate. OpenSSL copies the issuer's name for each CRL distribution point that is relative to it, so these count too.</summary>
    /// <returns>More than <see cref="Max"/> if the distribution points cannot be read.</returns>
    public static long Of(X509Certificate2 certificate) =>
        certificate.RawDataMemory.Length
        + certificate.Extensions.Where(extension => extension.Oid?.Value == DistributionPoints).Sum(extension => CopiedBytes(extension.RawData, certificate.IssuerName.RawData.Length));

    /// <summary>The memory that certificates of this weight may take beyond that of a usual chain.</summary>
    public static long ExtraMemoryOf(long weight) => Math.Max(0, weight - Ordinary) * MemoryOfByte;

    private static long CopiedBytes(byte[] extension, int issuerBytes)
    {
        try
        {
            var bytes = 0L;
            for (var points = new AsnReader(extension, AsnEncodingRules.BER).ReadSequence(); points.HasData;)
            {
                var point = points.ReadSequence();
                if (point.HasData && point.PeekTag().HasSameClassAndValue(PointName) && point.ReadSequence(PointName).PeekTag().HasSameClassAndValue(RelativeName))
                {
                    bytes += issuerBytes;
                }
            }

            return bytes;
        }
        catch (AsnContentException)
        {
            // OpenSSL is more lenient, and may have read any number of them.
            return Max;
        }
    }
}
