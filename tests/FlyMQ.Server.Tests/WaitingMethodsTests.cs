using System.Reflection;
using System.Runtime.CompilerServices;
using FlyMQ.Metadata;

namespace FlyMQ.Server.Tests;

/// <summary>
/// An image of the metadata keeps all that has been replaced since it was taken. So a thousand requests that wait with an image each can keep a thousand times what the limits allow.
/// A method reads the image before it waits or afterwards, in a part that is not async.
/// </summary>
public sealed class WaitingMethodsTests
{
    /// <summary>Only one of each runs at a time: the making of the metrics page, the copying of arrival times, the loop of the mirrors, and steps of the start, the stop, a restore and a check of the configuration.</summary>
    private static readonly string[] Alone = ["GroupLags.<TakeAsync>", "LocalPartitions.<LeaveUnknownLogsAsync>", "ReplicaStore.<OpenAsync>", "BrokerLifecycle.<LeaveAsync>",
        "ArrivalExchange.<LookAsync>", "MembershipAudit.<RecordShutdownAsync>", "ClusterRestore.<PlanAsync>", "ClusterRestore.<WriteAsync>", "RestoredGroups.<WriteAsync>",
        "OwnObjects.<ProblemOfAsync>", "MirrorsSection.<WriteAsync>", "MirrorServices.<RunAsync>", "MirrorServices.<LinkAsync>", "MirrorServices.<TryReportAsync>"];

    /// <summary>These compare one image with a mirror's source. Only the controller and users with Alter on the cluster begin them.</summary>
    private static readonly string[] OfOperators = ["Comparison.<OfAsync>", "PromotedRules.<OfAsync>", "MirrorPlanner.<PlanAsync>"];

    [Fact]
    public void No_request_keeps_an_image_of_the_metadata_while_it_waits()
    {
        string[] keeping = [.. BrokerAssemblies.All.SelectMany(KeepersIn).Except(Alone).Except(OfOperators)];

        Assert.True(keeping.Length == 0, $"These methods keep an image across an await:\n{string.Join('\n', keeping)}");
    }

    [Fact]
    public void A_method_whose_lambda_uses_the_image_is_found()
        => Assert.Equal([$"{nameof(WaitingMethodsTests)}.<{nameof(KeepsAsync)}>"], KeepersIn(typeof(WaitingMethodsTests).Assembly).Where(name => name.StartsWith(nameof(WaitingMethodsTests), StringComparison.Ordinal)));

    // The lambda ends before the wait, but the compiler keeps its variables to the end of the method.
    private static async Task<int> KeepsAsync(IMetadataQuorum metadata, List<string> names)
    {
        var image = metadata.Image;
        var known = names.Count(name => image.TopicOrNull(name) is not null);
        await Task.Yield();
        return known + names.Count(name => name.Length == known);
    }

    private static IEnumerable<string> KeepersIn(Assembly assembly) =>
        from type in assembly.GetTypes()
        where type.IsAssignableTo(typeof(IAsyncStateMachine)) && Keeps(type, [])
        select $"{OwnerOf(type).Name}.<{type.Name.TrimStart('<').Split('>')[0]}>";

    // A lambda or local function counts for the method that has it.
    private static Type OwnerOf(Type type) => type.Name.StartsWith('<') ? OwnerOf(type.DeclaringType!) : type;

    // A state machine has a field for each variable that lives across an await, or for the closure that holds the variable.
    private static bool Keeps(Type type, HashSet<Type> seen) => seen.Add(type) && type.GetFields(BindingFlags.Instance | BindingFlags.Public | BindingFlags.NonPublic).Any(
        field => field.FieldType == typeof(ClusterImage) || (field.FieldType.IsDefined(typeof(CompilerGeneratedAttribute)) && Keeps(field.FieldType, seen)));
}
