using FlyMQ.Base.Platforms;

namespace FlyMQ.Base.Linux;

internal sealed class LinuxProcess : IOwnProcess
{
    public long MemoryLimit => ControlGroups.Bytes(ControlGroups.ReadFile);

    public long MachineMemory => ControlGroups.OfMachine();

    public bool CanMeasureMemory => ResidentMemory.CanMeasure;

    public long UsedBytes => ResidentMemory.Bytes;

    public int? OpenHandles => HandleLimit.CountOpen();

    public ulong? MaxHandles => HandleLimit.Soft;

    public (ulong Before, ulong After)? RaiseHandleLimit() => HandleLimit.Raise();

    public void LimitNativeHeap(int arenas) => NativeHeap.Limit(arenas);

    public void TrimNativeHeap() => NativeHeap.Trim();

    public void RunThreadFirst() => TimeSlices.RunFirst();

    public void RunThreadLast() => TimeSlices.RunLast();

    public TextWriter OpenOutput() => StandardOutput.Open();

    public void WatchCrashes() => CrashDeadline.Watch();

    public void EndForFullHeap() =>
        CrashDeadline.OnFullHeap(
            "The heap is full, so the broker ends. If the configuration raises limits on memory, lower them.\n"u8
        );

    public void ExitNow(int code) => LibC.Exit(code);
}
