using System.Security.Cryptography;
using System.Text;
using FlyMQ.Admin.Contracts;
using FlyMQ.Admin.Routing;
using FlyMQ.Broker.Apis.Security;
using FlyMQ.Metadata;
using FlyMQ.Metadata.Acls;
using FlyMQ.Protocol;
using FlyMQ.Protocol.Messages.Security;
using FlyMQ.Security.Users;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Routing;

namespace FlyMQ.Admin.Routes;

internal static class UserRoutes
{
    public static void Map(IEndpointRouteBuilder api)
    {
        var alter = RouteRight.Cluster(AclOperation.Alter);
        api.MapGet("/users", ListAsync)
            .Declare("Lists users", RouteRight.Cluster(AclOperation.Describe), Paging.Parameters);
        api.MapPut("/users/{user}", SetAsync)
            .Declare("Creates a user or changes the password, for every mechanism", alter);
        api.MapDelete("/users/{user}", DeleteAsync).Declare("Deletes a user's passwords", alter);
    }

    internal static async Task<Page<UserInfo>> ListAsync(AdminCall call)
    {
        await call.CatchUpAsync();
        var response = await call.Kafka.AskAsync(new DescribeUserScramCredentialsRequest());
        ApiException.ThrowIf(response.ErrorCode, "The list of users", response.ErrorMessage);
        return call.PageOf(response.Results, u => u.User)
            .Map(u => new UserInfo(
                u.User,
                u.CredentialInfos.ConvertAll(c => ScramHash.NameOf((ScramMechanism)c.Mechanism))
            ));
    }

    internal static async Task<ChangeResult> SetAsync(AdminCall call, SetPassword body)
    {
        var name = call.Name("user");
        if (name.Length is 0 or > UserNames.MaxCharacters || body.Password.Length == 0)
        {
            throw ApiException.Of(
                ErrorCode.UnacceptableCredential,
                "",
                $"A user needs a password, and a name of 1 to {UserNames.MaxCharacters} characters."
            );
        }

        await call.CatchUpAsync();
        // A dry run does not reach the handler.
        if (NameMistakes.InUser(name, call.Image) is { } mistake)
        {
            throw ApiException.Of(ErrorCode.UnacceptableCredential, "", mistake);
        }

        var isNew = call.Image.UserOrNull(name) is null;
        await AlterAsync(
            call,
            name,
            new()
            {
                Upsertions = [.. Enum.GetValues<ScramMechanism>().Select(m => UpsertionOf(name, body.Password, m))],
            }
        );
        return call.Changed($"The user {name}", isNew ? "created" : "given a new password");
    }

    internal static async Task<ChangeResult> DeleteAsync(AdminCall call)
    {
        await call.CatchUpAsync();
        var name = call.Name("user");
        var user = call.Image.UserOrNull(name) ?? throw ApiException.Of(ErrorCode.ResourceNotFound, $"The user {name}");
        var deletions = user.Credentials.Select(c => new AlterUserScramCredentialsRequest.ScramCredentialDeletion
        {
            Name = name,
            Mechanism = (sbyte)c.Mechanism,
        });
        await AlterAsync(call, name, new() { Deletions = [.. deletions] });
        return call.Changed($"The user {name}", "deleted");
    }

    private static async Task AlterAsync(AdminCall call, string name, AlterUserScramCredentialsRequest request)
    {
        foreach (var result in call.DryRun ? [] : (await call.Kafka.AskAsync(request)).Results)
        {
            ApiException.ThrowIf(result.ErrorCode, $"The user {name}", result.ErrorMessage);
        }
    }

    private static AlterUserScramCredentialsRequest.ScramCredentialUpsertion UpsertionOf(
        string name,
        string password,
        ScramMechanism mechanism
    )
    {
        var salt = ScramHash.NewSalt(RandomNumberGenerator.GetBytes(ScramHash.SaltSeedBytes));
        return new()
        {
            Name = name,
            Mechanism = (sbyte)mechanism,
            Iterations = ScramHash.FewestIterations,
            Salt = salt,
            SaltedPassword = ScramHash.SaltedPassword(
                mechanism,
                Encoding.UTF8.GetBytes(password),
                salt,
                ScramHash.FewestIterations
            ),
        };
    }
}
