using System.Net;
using System.Net.Sockets;
using System.Text;
using FlyMQ.Client;
using FlyMQ.Metadata;
using FlyMQ.Protocol;
using FlyMQ.Protocol.Messages.Security;
using FlyMQ.Security.Users;

namespace FlyMQ.Server.Tests.Access;

/// <summary>A connection that has logged in with PLAIN, and manages users.</summary>
internal sealed class UserConnection(TcpClient socket) : IDisposable
{
    private readonly KafkaConnection _kafka = new(socket.GetStream(), "test", maxAnswerBytes: 1 << 20);

    private static CancellationToken Cancellation => TestContext.Current.CancellationToken;

    /// <returns>Null if the login is refused.</returns>
    public static async Task<UserConnection?> LogInAsync(IPEndPoint address, string user, string password)
    {
        var socket = new TcpClient(address.AddressFamily);
        await socket.ConnectAsync(address, Cancellation);
        var connection = new UserConnection(socket);
        await connection._kafka.AskAsync(new SaslHandshakeRequest { Mechanism = "PLAIN" }, Cancellation);
        var login = new SaslAuthenticateRequest { AuthBytes = Encoding.UTF8.GetBytes($"\0{user}\0{password}") };
        if ((await connection._kafka.AskAsync(login, Cancellation)).ErrorCode == ErrorCode.None)
        {
            return connection;
        }

        connection.Dispose();
        return null;
    }

    public Task SetPasswordAsync(string user, string password, ScramMechanism mechanism)
    {
        byte[] salt = [1, 2, 3];
        var upsertion = new AlterUserScramCredentialsRequest.ScramCredentialUpsertion
        {
            Name = user,
            Mechanism = (sbyte)mechanism,
            Iterations = 4096,
            Salt = salt,
            SaltedPassword = ScramHash.SaltedPassword(mechanism, Encoding.UTF8.GetBytes(password), salt, 4096),
        };
        return AlterAsync(new() { Upsertions = [upsertion] });
    }

    public Task DeleteAsync(string user, ScramMechanism mechanism) =>
        AlterAsync(new() { Deletions = [new() { Name = user, Mechanism = (sbyte)mechanism }] });

    public async Task<IEnumerable<ScramMechanism>> MechanismsOfAsync(string user)
    {
        var request = new DescribeUserScramCredentialsRequest { Users = [new() { Name = user }] };
        var answer = await _kafka.AskAsync(request, Cancellation);
        return answer.Results[0].CredentialInfos.Select(credential => (ScramMechanism)credential.Mechanism);
    }

    /// <summary>Waits until the broker has closed the connection.</summary>
    public async Task IsClosedAsync()
    {
        var reading = socket.GetStream().ReadAsync(new byte[1], Cancellation).AsTask();
        Assert.Equal(0, await reading.WaitAsync(TimeSpan.FromMinutes(1), Cancellation));
    }

    public void Dispose() => socket.Dispose();

    private async Task AlterAsync(AlterUserScramCredentialsRequest request) =>
        Assert.Equal(ErrorCode.None, Assert.Single((await _kafka.AskAsync(request, Cancellation)).Results).ErrorCode);
}
