using System.Security.Cryptography;
using FlyMQ.Base.Files;
using FlyMQ.Security.Audit;
using FlyMQ.Security.Audit.Reading;

namespace FlyMQ.Security.Tests.Audit;

public sealed class EmptyTrailTests : IDisposable
{
    private readonly DirectoryInfo _folder = Directory.CreateTempSubdirectory();

    public void Dispose() => _folder.Delete(recursive: true);

    [Fact]
    public void An_empty_trail_is_intact_unless_a_line_of_it_is_known()
    {
        File.WriteAllText(Path.Combine(_folder.FullName, TrailNames.Current), "");
        using var signer = ECDsa.Create(ECCurve.NamedCurves.nistP256);
        var key = new CheckpointKey(signer.ExportSubjectPublicKeyInfo());

        Assert.Null(ProblemWith(ChainHead.Start));
        Assert.Equal("The end was cut: Line 1 was removed.", ProblemWith(ChainHead.Start with { Seq = 1 }));

        string? ProblemWith(ChainHead known) =>
            TrailVerifier.Verify(OsFiles.Instance, _folder.FullName, key, known).Problem?.Text;
    }
}
