namespace FlyMQ.Records.Tests;

public sealed class CodecBuffersTests
{
    /// <summary>The shared pool of .NET keeps an array of each size for each thread. The threads that read segments filled the heap of a small container with them.</summary>
    [Fact]
    public void Threads_that_need_a_large_buffer_one_after_the_other_share_it()
    {
        const int threads = 40;
        var used = new HashSet<byte[]>();

        for (var i = 0; i < threads; i++)
        {
            var thread = new Thread(() =>
            {
                var buffer = CodecBuffers.Rent(4 << 20);
                used.Add(buffer);
                CodecBuffers.Return(buffer);
            });
            thread.Start();
            thread.Join();
        }

        // Other tests may take the pool's buffers meanwhile.
        Assert.InRange(used.Count, 1, threads - 1);
    }
}
