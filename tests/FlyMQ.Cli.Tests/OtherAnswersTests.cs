using System.Net;
using System.Net.Sockets;
using System.Text;
using System.Text.Json;
using FlyMQ.Admin.Contracts;

namespace FlyMQ.Cli.Tests;

/// <summary>Answers that one healthy broker does not give, from a server that plays them back.</summary>
[Collection(nameof(SharedBroker))]
public sealed class OtherAnswersTests
{
    private const string NoRoute = """{"title": "", "status": 404, "detail": "There is nothing at this address."}""";

    [Theory]
    [InlineData("healthy", 0)]
    [InlineData("degraded", 1)]
    [InlineData("unhealthy", 1)]
    public async Task Health_ends_with_1_unless_the_cluster_is_healthy(string status, int code)
    {
        var cluster = new ClusterInfo(
            "id",
            status,
            1,
            1,
            0,
            0,
            0,
            0,
            [],
            [new HealthProblem(2, "a_reason", "What to do.", false)]
        );
        var (run, _) = await PlayAsync(
            "health",
            (200, JsonSerializer.Serialize(cluster, AdminJson.Default.ClusterInfo))
        );
        Assert.Equal([status, "NODE REASON MESSAGE", "2 a_reason What to do."], run.Rows);
        Assert.Equal(code, run.Code);
    }

    [Theory]
    [InlineData(1, 0, "Offline 2")]
    [InlineData(1, 3, "Offline 2, and 3 more with a leader that does not answer")]
    [InlineData(
        null,
        3,
        "Offline not known without a controller (last 2, and 3 more with a leader that does not answer)"
    )]
    [InlineData(null, null, "Offline not known without a controller (last 2)")]
    public async Task The_status_says_what_is_known_of_offline_partitions(int? controller, int? leaderDown, string row)
    {
        var cluster = new ClusterInfo("id", "unhealthy", 1, controller, 1, 10, 0, 2, [], [])
        {
            PartitionsWithLeaderDown = leaderDown,
        };
        var (run, _) = await PlayAsync(
            "cluster status",
            (200, JsonSerializer.Serialize(cluster, AdminJson.Default.ClusterInfo))
        );
        Assert.Contains(row, run.Rows);
    }

    [Theory]
    [InlineData("groups list", 0, "g Empty classic 0 unknown t")]
    [InlineData("groups list", 7, "g Empty classic 0 at least 7 t")]
    [InlineData("groups lag", 0, "g Empty 0 unknown - - -")]
    [InlineData("groups lag -o csv", 7, "g,Empty,0,,,,")]
    public async Task The_lag_of_a_group_with_an_offline_partition_is_no_plain_number(string line, int lag, string row)
    {
        var (run, _) = await PlayAsync(
            line,
            (
                200,
                $$"""
                {"next": null, "total": 1, "missing_nodes": [], "items": [
                  {"id": "g", "state": "Empty", "type": "classic", "coordinator": 1, "members": 0, "topics": ["t"],
                   "lag": {"records": {{lag}}, "seconds": null, "trend": null, "clears_in_seconds": null, "unknown_partitions": 1},
                   "operations": []}]}
                """
            )
        );
        Assert.Equal(row, run.Rows[1]);
    }

    [Fact]
    public async Task A_transaction_that_may_hang_is_listed_as_unknown()
    {
        var (run, _) = await PlayAsync(
            "transactions producers t --hanging",
            (
                200,
                """
                {"next": null, "total": 1, "missing_nodes": [], "items": [
                  {"partition": 0, "producer_id": 7, "producer_epoch": 0, "last_sequence": 0, "last_timestamp": 0,
                   "transaction_start_offset": 5, "hanging": false, "may_hang": true}]}
                """
            )
        );
        Assert.Equal("0 7 0 0 1970-01-01T00:00:00.000Z 5 unknown", run.Rows.LastOrDefault());
    }

    [Fact]
    public async Task A_move_of_unknown_size_does_not_count_as_empty()
    {
        var (run, _) = await PlayAsync(
            "cluster moves",
            (
                200,
                """
                {"partitions": 1, "bytes": 0, "copied_bytes": 0, "throttle": null, "waiting_for": [3], "unknown_sizes": 1,
                 "moves": [{"topic": "t", "partition": 0, "adding": [2], "removing": [3], "bytes": 0, "copied_bytes": 0,
                            "size_unknown": true}]}
                """
            )
        );
        Assert.Equal("t 0 2 3 - -", run.Rows[1]);
        Assert.EndsWith("at least 0 B left in 1 partition", run.Rows[2], StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_list_has_all_pages_and_names_the_nodes_that_it_lacks()
    {
        var (run, requests) = await PlayAsync(
            "users list",
            (200, """{"items": [{"name": "a", "mechanisms": []}], "next": "x+y", "total": 2, "missing_nodes": [3]}"""),
            (429, ""),
            (200, """{"items": [{"name": "b", "mechanisms": []}], "next": null, "total": 2, "missing_nodes": []}""")
        );
        Assert.Equal(["USER MECHANISMS", "a -", "b -"], run.Rows);
        Assert.Equal((1, "flymq-cli: The answer lacks these nodes, which did not answer: 3\n"), (run.Code, run.Error));
        Assert.Contains("cursor=x%2By ", requests[2], StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_follower_continues_at_its_cursor_after_a_failure()
    {
        var (run, requests) = await PlayAsync(
            "consume t --follow --limit 2 --uncommitted",
            (200, PageOf("a")),
            (503, "restarting"),
            (200, PageOf("b"))
        );
        Assert.Equal(["a", "b"], run.Succeeded().Lines);
        Assert.Contains("cursor=after-a&", requests[2], StringComparison.Ordinal);

        static string PageOf(string value) =>
            JsonSerializer.Serialize(
                new RecordPage([new RecordInfo(0, 0, 0, null, value, [], 1)], $"after-{value}", true, null, 1, 1, 0),
                AdminJson.Default.RecordPage
            );
    }

    [Fact]
    public async Task A_batch_that_fails_in_part_names_its_failures()
    {
        const string Topic =
            """{"partitions": 1, "offline": [], "max_batch_bytes": 9999, "max_record_bytes": 999, "timestamp": 1}""";
        const string Failed = """{"partition": 0, "offset": null, "error": "No leader."}""";
        var (run, _) = await PlayAsync(
            "produce t",
            (200, $$"""{"dry_run": false, "batches": [], "topic": {{Topic}} }"""),
            (404, """{"title": "", "status": 404, "detail": "This node has no registry."}"""),
            (200, $$"""{"dry_run": false, "batches": [{{Failed}}], "topic": {{Topic}} }""")
        );
        run.FailedWith("At line 1 of standard input: No leader.");
    }

    [Fact]
    public async Task A_hanging_transaction_is_aborted_after_a_dry_run()
    {
        const string Done = """{"dry_run": false, "summary": "It was aborted."}""";
        const string Abort = "transactions abort t --partition 1 --start-offset 7";
        var (unconfirmed, asked) = await PlayAsync(Abort, (200, Done));
        unconfirmed.FailedWith("Add --yes");
        Assert.StartsWith("POST /api/v1/topics/t/abort?dry_run=true ", asked[0], StringComparison.Ordinal);

        var (run, requests) = await PlayAsync($"{Abort} --yes", (200, Done));
        Assert.Equal(["It was aborted."], run.Succeeded().Lines);
        Assert.Matches("""(?s)^POST /api/v1/topics/t/abort .*\{"partition":1,"start_offset":7\}$""", requests[0]);
    }

    [Theory]
    [InlineData(200, "<html>", "not as FlyMQ's admin API")]
    [InlineData(404, "{}", "not as FlyMQ's admin API")]
    [InlineData(414, "<html>", "A proxy before the broker refuses a request of this size")]
    [InlineData(404, NoRoute, "The broker may be older than this program")]
    [InlineData(400, """{"title": "", "status": 400, "detail": "\u001B[2J"}""", @"flymq-cli: \u001B[2J")]
    public async Task A_strange_answer_is_told_as_text(int status, string body, string advice) =>
        (await PlayAsync("topics list", (status, body))).Run.FailedWith(advice);

    [Fact]
    public async Task Consume_waits_for_a_transaction_whose_age_the_user_may_not_see()
    {
        const string Held = """
            {"partition": 0, "offset": 0, "end_offset": 2, "committed_records": 1, "is_exact": true, "timestamp": 0, "producer_id": 7}
            """;
        const string Records = """
            {"records": [], "next": "c", "end": true, "follow": null, "scanned_records": 0, "scanned_bytes": 0, "remaining": 0}
            """;

        var (run, _) = await PlayAsync("consume t -n 5", (200, PageOf(Held)), (200, PageOf("")), (200, Records));

        Assert.Equal((0, ""), (run.Code, run.Error));

        static string PageOf(string items) =>
            $$"""{"items": [{{items}}], "next": null, "total": 1, "missing_nodes": []}""";
    }

    [Fact]
    public async Task A_drain_says_that_an_earlier_broker_does_not_cordon()
    {
        var (run, _) = await PlayAsync(
            "cluster drain 4 --dry-run",
            (200, """{"moves": [], "bytes": 0, "nodes": [], "scarce": 0}"""),
            (200, """{"dry_run": true, "partitions": 0}""")
        );

        Assert.Contains("cannot cordon a node", run.Succeeded().Error, StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_broker_that_is_down_is_named_with_what_to_do()
    {
        // Bound but not listening, so that the port stays ours and refuses.
        using var socket = new Socket(SocketType.Stream, ProtocolType.Tcp);
        socket.Bind(new IPEndPoint(IPAddress.Loopback, 0));
        var url = $"http://127.0.0.1:{((IPEndPoint)socket.LocalEndPoint!).Port}/";
        var run = await CliRun.OfAsync(["health", "--url", url, "--password", "any"], Stream.Null);
        run.FailedWith($"{url} does not answer: Connection refused. Start the broker");
    }

    [Fact]
    public async Task Audit_still_logs_in_where_a_release_has_stored_a_password_with_its_line_end()
    {
        var (_, requests) = await PlayWithAsync("any\n", "audit list", (401, ""), (403, ""));
        Assert.Contains(Convert.ToBase64String("admin:any"u8) + "\r", requests[0], StringComparison.Ordinal);
        Assert.Contains(Convert.ToBase64String("admin:any\n"u8), requests[1], StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_promotion_is_repeated_through_a_restart_and_keeps_its_first_warnings()
    {
        static (int, string) Answer(bool isDone, MirrorFinding[] waitingFor, MirrorFinding[] warnings) =>
            (
                200,
                JsonSerializer.Serialize(
                    new(false, isDone, ["orders"], waitingFor, warnings),
                    AdminBodies.Default.MirrorPromotion
                )
            );
        var (run, requests) = await PlayAsync(
            "mirror promote old --topic orders",
            (200, """{"items": [], "next": null, "total": 0, "missing_nodes": []}"""),
            Answer(false, [new("moves", "It \e[2Jmoves.", "orders")], [new("open", "A transaction\nwas open.")]),
            (503, """{"title": "", "status": 503, "detail": "No controller."}"""),
            Answer(true, [], [])
        );
        Assert.Equal(["Promoted 1 topic: orders", "Warnings", @"- A transaction\nwas open."], run.Succeeded().Lines);
        Assert.Contains(@"Waiting: orders: It \u001B[2Jmoves.", run.Error, StringComparison.Ordinal);
        Assert.All(requests[1..], request =>
            Assert.Contains("""["orders"],"force":false""", request, StringComparison.Ordinal)
        );
    }

    private static Task<(CliRun Run, List<string> Requests)> PlayAsync(
        string line,
        params (int Status, string Body)[] answers
    ) => PlayWithAsync("any", line, answers);

    private static async Task<(CliRun Run, List<string> Requests)> PlayWithAsync(
        string password,
        string line,
        params (int Status, string Body)[] answers
    )
    {
        using var listener = new TcpListener(IPAddress.Loopback, 0);
        listener.Start();
        var running = CliRun.OfAsync(
            ["--url", $"http://{listener.LocalEndpoint}", "--password", password, .. CliRun.Split(line)],
            new MemoryStream("x"u8.ToArray())
        );
        List<string> requests = [];
        foreach (var (status, body) in answers)
        {
            using var client = await listener.AcceptTcpClientAsync().WaitAsync(SharedBroker.Patience);
            var stream = client.GetStream();
            using var reader = new StreamReader(stream);
            var first = await reader.ReadLineAsync();
            await stream.WriteAsync(
                Encoding.UTF8.GetBytes(
                    $"HTTP/1.1 {status} Any\r\nConnection: close\r\nRetry-After: 0\r\nContent-Length: {body.Length}\r\n\r\n{body}"
                )
            );
            // Closing with unread input would reset the connection.
            requests.Add($"{first}\n{await reader.ReadToEndAsync()}");
        }

        return (await running, requests);
    }
}
