using FlyMQ.Base.Limits;

namespace FlyMQ.Storage.Tests;

public sealed class TokenBucketTests
{
    [Fact]
    public void A_bucket_saves_up_to_its_maximum()
    {
        Assert.Equal(7, TokenBucket.Full.Refilled(perSecond: 10, max: 7, Ms(0)).Tokens);
        Assert.Equal(new(5, Ms(500)), default(TokenBucket).Refilled(perSecond: 10, max: 7, Ms(500)));
        Assert.Equal(new(7, Ms(900)), default(TokenBucket).Refilled(perSecond: 10, max: 7, Ms(900)));
    }

    [Fact]
    public void A_debt_is_paid_exactly_when_its_time_has_passed()
    {
        var bucket = default(TokenBucket).Less(29);
        Assert.Equal(0.29, bucket.DebtSeconds(perSecond: 100));
        Assert.Equal(0, bucket.Refilled(perSecond: 100, max: 100, Ms(290)).Tokens);
    }

    [Fact]
    public void No_moment_counts_twice_when_times_come_out_of_order()
    {
        var bucket = default(TokenBucket);
        foreach (var ms in new[] { 300, 100, 400 })
        {
            bucket = bucket.Refilled(perSecond: 10, max: 100, Ms(ms));
        }

        Assert.Equal(4, bucket.Tokens);
    }

    private static TimeSpan Ms(int ms) => TimeSpan.FromMilliseconds(ms);
}
