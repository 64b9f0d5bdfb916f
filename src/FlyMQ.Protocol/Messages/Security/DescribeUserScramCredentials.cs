namespace FlyMQ.Protocol.Messages.Security;

/// <summary>Which SCRAM mechanisms users have (KIP-554). Null users mean all.</summary>
[ApiRequest(ApiKey.DescribeUserScramCredentials, 0, 0, FlexibleSince = 0)]
public sealed partial class DescribeUserScramCredentialsRequest
{
    public List<UserName>? Users { get; set; }

    /// <summary>FlyMQ's own: a mirror asks for the users' verifiers with the id of its cluster. Kafka skips it.</summary>
    [Tag(10_000)]
    public byte[] Asker { get; set; } = [];

    /// <summary>FlyMQ's own: a new mirror asks what its source has taken over from the cluster with this id.</summary>
    [Tag(10_001)]
    public string HandoverOf { get; set; } = "";

    public sealed partial class UserName
    {
        public string Name { get; set; } = "";
    }
}

[ApiResponse]
public sealed partial class DescribeUserScramCredentialsResponse
{
    public int ThrottleTimeMs { get; set; }

    public ErrorCode ErrorCode { get; set; }

    public string? ErrorMessage { get; set; }

    public List<DescribeUserScramCredentialsResult> Results { get; set; } = [];

    /// <summary>FlyMQ's own: the answer to <see cref="DescribeUserScramCredentialsRequest.Asker"/>.</summary>
    [Tag(10_000)]
    public byte[] Verifiers { get; set; } = [];

    /// <summary>FlyMQ's own: the answer to <see cref="DescribeUserScramCredentialsRequest.HandoverOf"/>.</summary>
    [Tag(10_001)]
    public List<long> Handover { get; set; } = [];

    public sealed partial class DescribeUserScramCredentialsResult
    {
        public string User { get; set; } = "";

        public ErrorCode ErrorCode { get; set; }

        public string? ErrorMessage { get; set; }

        public List<CredentialInfo> CredentialInfos { get; set; } = [];
    }

    public sealed partial class CredentialInfo
    {
        public sbyte Mechanism { get; set; }

        public int Iterations { get; set; }
    }
}
