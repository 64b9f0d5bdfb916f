using System.Runtime.InteropServices;
using Confluent.Kafka;

namespace FlyMQ.TestKit.Clients;

/// <summary>
/// Loads the package's build of librdkafka that carries its own SSL and needs no system libraries: the default one looks for a SASL
/// library that a plain machine lacks.
/// </summary>
internal static class Librdkafka
{
    /// <summary>The first words of the message about a client that does not end. <c>test.sh</c> prints such messages even if all tests pass.</summary>
    public const string LeftBehind = "Client left behind:";

    private static readonly string Path =
        System.IO.Path.Combine(AppContext.BaseDirectory, "runtimes/linux-x64/native/centos8-librdkafka.so");

    private static readonly TimeSpan LongestEnd = TimeSpan.FromMinutes(1);

    private static readonly Lazy<bool> Loaded = new(() =>
    {
        NativeLibrary.SetDllImportResolver(typeof(Library).Assembly, (name, assembly, search) => name switch
        {
            "librdkafka" => NativeLibrary.Load(Path, assembly, search),
            // The package opens the library through "libdl", a name that only machines with C headers have.
            "libdl" => NativeLibrary.Load("libdl.so.2", assembly, search),
            _ => 0,
        });
        return Library.Load(Path);
    });

    public static void EnsureLoaded() => _ = Loaded.Value;

    /// <summary>
    /// Disposes a client whose broker may have been killed or restarted. librdkafka can deadlock then (its issues 4519 and 5476). That says nothing about the broker, so such a client is left behind.
    /// </summary>
    public static void Destroy(IDisposable client)
    {
        var destroying = Task.Factory.StartNew(client.Dispose, CancellationToken.None, TaskCreationOptions.LongRunning, TaskScheduler.Default);
        if (!destroying.Wait(LongestEnd))
        {
            TestContext.Current.SendDiagnosticMessage($"{LeftBehind} librdkafka has not destroyed a client of {TestContext.Current.Test?.TestDisplayName} within {LongestEnd.TotalSeconds} s.");
        }
    }

    /// <summary>Calls <see cref="Destroy"/> at the end of a <c>using</c> scope.</summary>
    public static IDisposable DestroyAtEnd<T>(T built, out T client)
        where T : IDisposable => new Scope(client = built);

    private sealed class Scope(IDisposable client) : IDisposable
    {
        public void Dispose() => Destroy(client);
    }
}
