using System.Net;
using System.Net.Sockets;
using System.Text;
using FlyMQ.Compatibility.Brokers;
using FlyMQ.TestKit.Processes;

namespace FlyMQ.Compatibility.Audit;

/// <summary>The clients of a broker's admin API: curl, and bytes that no real client sends.</summary>
internal static class AdminRequests
{
    public const string Password = Secrets.Right, Export = "/api/v1/audit/export", Events = "/api/v1/audit/events";

    public static readonly TimeSpan Patience = TimeSpan.FromMinutes(2);

    /// <summary>The header that the right password needs.</summary>
    public static string Authorization { get; } = "Authorization: Basic " + Convert.ToBase64String(Encoding.ASCII.GetBytes($"admin:{Password}"));

    public static async Task<ProgramRun> CurlAsync(BrokerProcess broker, string path, params string[] options) => (await ProgramRun.OfAsync(
        Programs.Require("curl"), ["-sS", "--fail-with-body", "-u", $"admin:{Password}", .. options, $"http://127.0.0.1:{broker.AdminPort}{path}"], limit: Patience)).Succeeded();

    /// <param name="from">The client's address.</param>
    /// <param name="receiveBytes">The room for bytes that the client has not read.</param>
    public static async Task<Socket> ConnectAsync(BrokerProcess broker, string from = "127.0.0.1", int receiveBytes = 64 * 1024)
    {
        var socket = new Socket(AddressFamily.InterNetwork, SocketType.Stream, ProtocolType.Tcp) { ReceiveBufferSize = receiveBytes };
        socket.Bind(new IPEndPoint(IPAddress.Parse(from), 0));
        await socket.ConnectAsync(IPAddress.Loopback, broker.AdminPort);
        return socket;
    }

    /// <summary>Sends a request and reads the status of the answer; 0 when the connection ends without one.</summary>
    public static async Task<int> StatusAsync(Socket client, string request)
    {
        try
        {
            await client.SendAsync(Encoding.Latin1.GetBytes(request));
            // HTTP/1.1 200
            var answer = new byte[12];
            for (var length = 0; length < answer.Length;)
            {
                var read = await client.ReceiveAsync(answer.AsMemory(length)).AsTask().WaitAsync(Patience);
                if (read == 0)
                {
                    return 0;
                }

                length += read;
            }

            return int.Parse(Encoding.ASCII.GetString(answer)[9..], System.Globalization.CultureInfo.InvariantCulture);
        }
        catch (SocketException)
        {
            return 0;
        }
    }
}
