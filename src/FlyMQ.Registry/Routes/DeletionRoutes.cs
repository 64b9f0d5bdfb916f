using FlyMQ.Metadata.Acls;
using FlyMQ.Registry.Store;

namespace FlyMQ.Registry.Routes;

/// <summary>The routes that delete a subject or a version.</summary>
internal sealed class DeletionRoutes(Deletions deletions)
{
    public IEnumerable<RegistryRoute> All =>
        [
            new("DELETE", "/subjects/{subject}", DeleteSubjectAsync),
            new("DELETE", "/subjects/{subject}/versions/{version}", DeleteVersionAsync),
        ];

    private async Task DeleteSubjectAsync(RegistryCall call)
    {
        call.Rights.Require(AclOperation.Delete, call.Subject);
        var deleted = await deletions
            .DeleteSubjectAsync(call.Caller, call.Subject, call.Flag("permanent"))
            .ConfigureAwait(false);
        await call.Answer.ListAsync(deleted).ConfigureAwait(false);
    }

    private async Task DeleteVersionAsync(RegistryCall call)
    {
        var number = call.Version;
        call.Rights.Require(AclOperation.Delete, call.Subject);
        var deleted = await deletions
            .DeleteVersionAsync(call.Caller, call.Subject, number, call.Flag("permanent"))
            .ConfigureAwait(false);
        await call.Answer.ValueAsync(json => json.WriteNumberValue(deleted)).ConfigureAwait(false);
    }
}
