using System.Runtime.InteropServices;

namespace FlyMQ.Storage.Tests;

/// <summary>Runs code on a thread on which a system call fails. A seccomp filter refuses the calls of this thread alone.</summary>
internal static unsafe partial class RefusedSystemCalls
{
    private const int NoNewPrivileges = 38, SetSeccomp = 22, Filter = 2;
    private const ushort LoadWord = 0x20, JumpIfEqual = 0x15, Return = 0x06;
    private const uint Allow = 0x7FFF0000, Refuse = 0x00050000, NumberAt = 0, SecondArgumentAt = 24, FourthArgumentAt = 40;

    private static readonly uint SyncFileRange = RuntimeInformation.ProcessArchitecture == Architecture.Arm64 ? 84u : 277u;
    private static readonly uint Map = RuntimeInformation.ProcessArchitecture == Architecture.Arm64 ? 222u : 9u;
    private static readonly uint Flock = RuntimeInformation.ProcessArchitecture == Architecture.Arm64 ? 32u : 73u;

    public const int NotPermitted = 1, NoMemory = 12, NoLocks = 37, NotImplemented = 38, NeedsCleaning = 117;

    /// <param name="error">The error of the calls.</param>
    /// <param name="flags">Only calls with these flags fail; null when all do.</param>
    /// <param name="run">The code.</param>
    public static void SyncFileRangeFails(int error, uint? flags, Action run)
        => Fails(SyncFileRange, flags is null ? NumberAt : FourthArgumentAt, flags ?? SyncFileRange, error, run);

    /// <summary>Only calls of <c>mmap</c> for exactly so many bytes fail, so that the runtime still gets its memory.</summary>
    public static void MapFails(uint bytes, Action run) => Fails(Map, SecondArgumentAt, bytes, NoMemory, run);

    /// <summary>As on NFS without its lock manager.</summary>
    public static void FlockFails(Action run) => Fails(Flock, NumberAt, Flock, NoLocks, run);

    private static void Fails(uint call, uint wordAt, uint word, int error, Action run)
    {
        Exception? failure = null;
        var isFiltered = false;
        var thread = new Thread(() =>
        {
            try
            {
                isFiltered = TryFilter(call, wordAt, word, (uint)error);
                if (isFiltered)
                {
                    run();
                }
            }
            catch (Exception e)
            {
                failure = e;
            }
        });
        thread.Start();
        thread.Join();
        Assert.SkipUnless(isFiltered || failure is not null, "the system has no seccomp filters");
        if (failure is not null)
        {
            throw new InvalidOperationException(failure.Message, failure);
        }
    }

    private static bool TryFilter(uint call, uint wordAt, uint word, uint error)
    {
        ReadOnlySpan<Instruction> program =
        [
            new(LoadWord, 0, 0, NumberAt),
            new(JumpIfEqual, 0, 3, call),
            new(LoadWord, 0, 0, wordAt),
            new(JumpIfEqual, 0, 1, word),
            new(Return, 0, 0, Refuse | error),
            new(Return, 0, 0, Allow),
        ];
        fixed (Instruction* first = program)
        {
            var filter = new FilterProgram((ushort)program.Length, first);
            return Control(NoNewPrivileges, 1, null, 0, 0) == 0 && Control(SetSeccomp, Filter, &filter, 0, 0) == 0;
        }
    }

    [LibraryImport("libc", EntryPoint = "prctl")]
    private static partial int Control(int option, nuint second, void* third, nuint fourth, nuint fifth);

    [StructLayout(LayoutKind.Sequential)]
    private readonly record struct Instruction(ushort Code, byte IfTrue, byte IfFalse, uint Value);

    [StructLayout(LayoutKind.Sequential)]
    private readonly struct FilterProgram(ushort length, Instruction* first)
    {
        public readonly ushort Length = length;
        public readonly Instruction* First = first;
    }
}
