using FlyMQ.Base.Linux;
using FlyMQ.Observability.Process;

namespace FlyMQ.Server.Tests.Running;

public sealed class ProcessMemoryTests
{
    [Fact]
    public void The_pages_of_files_do_not_count() => Assert.Equal(7000, ResidentMemory.OwnPages("900000 10000 3000 5 0 80000 0\n"u8));
}
