using FlyMQ.Server.Commands;

namespace FlyMQ.Server.Tests.Buckets;

public sealed class BucketKeysTests
{
    [Theory]
    [InlineData("bucket=s3://records", "without s3://")]
    [InlineData("bucket=records access_key_id=id secret_access_key=hunter2", "needs its place")]
    [InlineData("bucket=records region=eu-central-1", "needs one kind of credentials")]
    [InlineData("bucket=records region=eu-central-1 secret_access_key=hunter2", "needs one kind of credentials")]
    [InlineData(
        "bucket=records region=r access_key_id=id secret_access_key=hunter2 platform_credentials=true",
        "needs one kind"
    )]
    [InlineData("bucket=records region=r access_key_id=id", "FLYMQ_TIERING_S3_SECRET_ACCESS_KEY")]
    [InlineData("endpoint=https://id:hunter2@localhost", "without a login")]
    [InlineData("endpoint=localhost:9000", "https://HOST[:PORT]")]
    [InlineData("endpoint=http://localhost/records", "without the bucket")]
    [InlineData("prefix=a/../b", "between folders")]
    [InlineData("secret_access_key=hunter2\nx", "without spaces")]
    [InlineData(".url=/mnt/records", "file:///FOLDER")]
    [InlineData(".url=file://mnt/records", "file:///FOLDER")]
    [InlineData(".url=file:///mnt/../records", "file:///FOLDER")]
    [InlineData(".url=file:///", "file:///FOLDER")]
    [InlineData(".url=s3://id:hunter2@records", "s3://BUCKET")]
    [InlineData(".url=s3://records/flymq region=r", "needs one kind of credentials")]
    [InlineData(".url=file:///mnt/records bucket=records", "without tiering.s3.bucket")]
    [InlineData(".url=file:///mnt/records prefix=other", "without tiering.s3.bucket")]
    [InlineData(".url=azure://records?sig=hunter2", "azure://CONTAINER")]
    [InlineData(".url=azure://records .azure.sas_token=sig=hunter2", "needs its storage account")]
    [InlineData(".url=azure://records .azure.account=flymq", "FLYMQ_TIERING_AZURE_ACCOUNT_KEY")]
    [InlineData(
        ".url=azure://records .azure.account=flymq .azure.account_key=hunter22 .azure.sas_token=sig=a",
        "one kind"
    )]
    [InlineData(".azure.account_key=hunter2!", "Base64")]
    [InlineData(".azure.sas_token=https://host/records?sig=hunter2", "after the question mark")]
    [InlineData(".azure.endpoint=https://host/?sig=hunter2", "without a login")]
    public async Task Settings_that_cannot_work_are_refused_without_their_secret(string settings, string reason)
    {
        using var output = new StringWriter();

        var code = await CommandLine.RunAsync(
            [
                "config",
                "print",
                .. settings.Split(' ').Select(setting => $"--tiering{(setting[0] == '.' ? "" : ".s3.")}{setting}"),
            ],
            new CommandOutput(output, output, new Dictionary<string, string>()),
            (_, _) => throw new InvalidOperationException("The broker must not run.")
        );

        Assert.Equal(CommandLine.BadConfiguration, code);
        Assert.Contains(reason, output.ToString());
        Assert.DoesNotContain("hunter2", output.ToString());
    }
}
