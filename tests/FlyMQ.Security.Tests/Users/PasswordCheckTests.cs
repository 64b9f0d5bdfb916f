using System.Collections.Concurrent;
using System.Net;
using System.Text;
using FlyMQ.Metadata;
using FlyMQ.Security.Users;
using Microsoft.Extensions.Time.Testing;

namespace FlyMQ.Security.Tests.Users;

public sealed class PasswordCheckTests
{
    private static readonly IPAddress Here = IPAddress.Parse("10.0.0.1"), There = IPAddress.Parse("10.0.0.2");

    private readonly ConcurrentQueue<string> _hashed = [];
    private readonly FailedLogins _failed = new(new FakeTimeProvider());
    private TaskCompletionSource _mayHash = new();
    private ClusterImage _image = Some.Image(("anna", Some.Credential(ScramMechanism.Sha512, "secret")), ("ben", Some.Credential(ScramMechanism.Sha256, "other")));

    [Fact]
    public async Task A_password_is_right_until_it_changes()
    {
        var check = new PasswordCheck(new UserCredentials(() => _image), new FailedLogins(TimeProvider.System), new byte[32], places: 1);
        async Task<string> RightAsync(string user, params string[] passwords)
        {
            var right = new List<string>();
            foreach (var password in passwords)
            {
                if ((await check.CheckAsync(IPAddress.Loopback, user, Encoding.UTF8.GetBytes(password), CancellationToken.None)).IsRight)
                {
                    right.Add(password);
                }
            }

            return string.Join(' ', right);
        }

        // Twice, because the second time it is remembered.
        Assert.Equal("secret secret", await RightAsync("anna", "secret", "wrong", "secret", "other", "", "new"));
        Assert.Equal("other", await RightAsync("ben", "secret", "other"));
        Assert.Equal("", await RightAsync("nobody", "secret", ""));

        _image = Some.With(_image, ("anna", Some.Credential(ScramMechanism.Sha512, "new")));
        Assert.Equal("new", await RightAsync("anna", "secret", "new"));
    }

    [Fact]
    public async Task Guesses_that_come_at_once_are_refused_before_they_are_hashed()
    {
        var check = new PasswordCheck(new UserCredentials(() => _image), new FailedLogins(new FakeTimeProvider()), new byte[32], places: 2);
        var answers = await Task.WhenAll(Enumerable.Range(0, 200).Select(i => check.CheckAsync(IPAddress.Loopback, "anna", Encoding.UTF8.GetBytes($"guess{i}"), CancellationToken.None).AsTask()));
        Assert.InRange(answers.Count(a => a.Wait == TimeSpan.Zero), 20, 21);
    }

    [Fact]
    public async Task Guesses_that_wait_count_before_a_later_one_is_compared_with_the_remembered_password()
    {
        var check = await RememberingAnnaAsync();
        var guesses = Enumerable.Range(0, 200).Select(i => AskAsync(check, Here, "anna", $"guess{i}")).ToList();
        var last = AskAsync(check, Here, "anna", "secret");
        var ofAnna = await AskAsync(check, There, "anna", "secret");
        _mayHash.SetResult();
        await Task.WhenAll(guesses);
        Assert.Equal((false, true), ((await last).IsRight, ofAnna.IsRight));
    }

    [Fact]
    public async Task Guesses_count_when_the_guesser_does_not_wait_for_the_answers()
    {
        var check = await RememberingAnnaAsync();
        _mayHash.SetResult();
        for (var i = 0; i < 20; i++)
        {
            Task guess = check.CheckAsync(Here, "anna", Encoding.UTF8.GetBytes($"guess{i}"), new CancellationToken(canceled: true)).AsTask();
            await guess.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing | ConfigureAwaitOptions.ContinueOnCapturedContext);
        }

        Assert.Equal(new PasswordAnswer(false, TimeSpan.FromSeconds(1)), await AskAsync(check, Here, "anna", "secret"));
    }

    [Fact]
    public async Task Many_networks_together_get_no_more_guesses_at_a_remembered_password_than_the_user_allows()
    {
        var check = await RememberingAnnaAsync();
        List<IPAddress> guessers = [.. Enumerable.Range(0, 90).Select(i => new IPAddress([10, 1, 0, (byte)i]))];
        guessers.ForEach(address => _failed.Failed(address, "anna", mark: 1));
        var guesses = guessers.Select((address, i) => AskAsync(check, address, "anna", i < 89 ? $"guess{i}" : "secret")).ToList();
        _mayHash.SetResult();
        Assert.DoesNotContain(await Task.WhenAll(guesses), answer => answer.IsRight);
        Assert.Equal(10, _hashed.Count);
    }

    [Theory]
    [InlineData("secret", 1)]
    [InlineData("secret", 250)]
    [InlineData("wrong", 1)]
    public async Task Copies_of_a_password_that_come_at_once_share_one_hash_and_one_answer(string password, int networks)
    {
        var check = Held();
        var logins = Enumerable.Range(0, 500).Select(i => AskAsync(check, new IPAddress([10, 1, 0, (byte)(i % networks)]), "anna", password)).ToList();
        _mayHash.SetResult();
        Assert.Equal([new PasswordAnswer(password == "secret", TimeSpan.Zero)], (await Task.WhenAll(logins)).Distinct());
        Assert.Single(_hashed);
    }

    [Fact]
    public async Task Hundreds_of_users_of_one_network_get_in_at_once()
    {
        var credential = Some.Credential(ScramMechanism.Sha256, "secret");
        _image = Some.Image([.. Enumerable.Range(0, 300).Select(i => ($"user{i}", credential))]);
        var check = Held();
        var logins = Enumerable.Range(0, 300).Select(i => AskAsync(check, Here, $"user{i}", "secret")).ToList();
        _mayHash.SetResult();
        Assert.All(await Task.WhenAll(logins), answer => Assert.True(answer.IsRight));
    }

    [Fact]
    public async Task Networks_take_turns_at_hashing()
    {
        var check = Held();
        List<Task> logins = [.. Enumerable.Range(0, 50).Select(i => AskAsync(check, Here, $"user{i}", $"guess{i}")), AskAsync(check, There, "anna", "secret")];
        _mayHash.SetResult();
        await Task.WhenAll(logins);
        Assert.Equal(["guess0", "secret", "guess1"], _hashed.Take(3));
    }

    [Fact]
    public async Task A_client_that_leaves_the_line_holds_nobody_up_and_its_password_stays_right()
    {
        var check = Held();
        using var leaving = new CancellationTokenSource();
        var first = AskAsync(check, Here, "ben", "wrong");
        var left = check.CheckAsync(Here, "anna", "secret"u8.ToArray(), leaving.Token).AsTask();
        var again = AskAsync(check, Here, "anna", "secret");
        await leaving.CancelAsync();
        await Assert.ThrowsAnyAsync<OperationCanceledException>(() => left);
        _mayHash.SetResult();
        Assert.Equal((false, true), ((await first).IsRight, (await again).IsRight));
    }

    private static Task<PasswordAnswer> AskAsync(PasswordCheck check, IPAddress address, string user, string password) =>
        check.CheckAsync(address, user, Encoding.UTF8.GetBytes(password), CancellationToken.None).AsTask();

    /// <summary>A check with one place, whose hashing waits for the test. Only the password <c>secret</c> is right.</summary>
    private PasswordCheck Held() => new(new UserCredentials(() => _image), _failed, new byte[32], places: 1)
    {
        Fits = (_, password) =>
        {
            _mayHash.Task.Wait();
            _hashed.Enqueue(Encoding.UTF8.GetString(password));
            return password.SequenceEqual("secret"u8);
        },
    };

    private async Task<PasswordCheck> RememberingAnnaAsync()
    {
        var check = Held();
        _mayHash.SetResult();
        Assert.True((await AskAsync(check, There, "anna", "secret")).IsRight);
        _mayHash = new TaskCompletionSource();
        _hashed.Clear();
        return check;
    }
}
