using System.Globalization;
using System.Net.Sockets;
using FlyMQ.Hosting.Running;

namespace FlyMQ.Server.Tests.Running;

public sealed class DataFolderTests : IDisposable
{
    private readonly TempFolder _folder = new();

    private string Lock => Path.Combine(_folder.Path, DataFolder.LockName);

    public void Dispose() => _folder.Dispose();

    [Fact]
    public void A_data_folder_on_a_full_disk_can_be_held()
    {
        File.CreateSymbolicLink(Lock, "/dev/full");
        DataFolder.Open(_folder.Path).Dispose();
    }

    [Fact]
    public void The_lock_file_has_the_id_of_the_process_that_holds_it_alone()
    {
        File.WriteAllText(Lock, "12345678901");
        DataFolder.Open(_folder.Path).Dispose();
        Assert.Equal(Environment.ProcessId.ToString(CultureInfo.InvariantCulture), File.ReadAllText(Lock));
    }

    [Fact]
    public void A_lock_file_that_cannot_be_opened_is_not_taken_for_another_broker()
    {
        // The file of a socket exists and cannot be opened (ENXIO), like any file on a broken disk (EIO).
        using var socket = new Socket(AddressFamily.Unix, SocketType.Stream, ProtocolType.Unspecified);
        socket.Bind(new UnixDomainSocketEndPoint(Lock));
        Assert.Contains($"The data folder {_folder.Path} cannot be written", Assert.Throws<StartException>(() => DataFolder.Open(_folder.Path)).Message, StringComparison.Ordinal);
    }
}
