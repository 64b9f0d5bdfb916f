using FlyMQ.Base.Platforms;

namespace FlyMQ.Storage.Tests;

public sealed class FolderLockTests : IDisposable
{
    private readonly string _path = Path.GetTempFileName();

    public void Dispose() => File.Delete(_path);

    [Fact]
    public void A_lock_that_the_file_system_refuses_is_an_error() =>
        RefusedSystemCalls.FlockFails(() =>
        {
            using var file = File.OpenHandle(_path, FileMode.Open, FileAccess.ReadWrite, FileShare.None);

            Assert.Throws<IOException>(() => Platform.Files.TryConfirmLock(file, _path));
        });
}
