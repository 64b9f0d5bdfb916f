using System.Reflection;
using System.Runtime.InteropServices;
using System.Text.RegularExpressions;
using FlyMQ.Schedules.Control;
using Microsoft.Coyote;
using Microsoft.Coyote.Logging;
using Microsoft.Coyote.Rewriting;
using Mono.Cecil;

namespace FlyMQ.Schedules;

/// <summary>
/// Does what the command-line tool <c>coyote rewrite</c> does, so that a build needs no tool. Coyote has no public door to it, and its version is pinned.
/// </summary>
internal static class Rewriting
{
    private const BindingFlags Members =
        BindingFlags.Instance | BindingFlags.Static | BindingFlags.Public | BindingFlags.NonPublic;

    /// <summary>The scenarios need only these parts of two large assemblies. Rewriting the rest would take long.</summary>
    private static readonly Dictionary<string, Regex> Parts = new()
    {
        ["FlyMQ.Broker"] = new(@"\.Coordinators\.(?!ProducerIds)"),
        ["FlyMQ.TestKit"] = new(@"\.(Disks\.|Logs\.MemoryLog|TestSize)"),
    };

    /// <param name="sources">The assemblies as the compiler made them.</param>
    /// <param name="target">The folder that the rewritten ones are written to.</param>
    public static void Rewrite(string[] sources, string target)
    {
        // Coyote looks for references in its own folder first, and controls calls only into the files that it rewrites.
        var own = AppContext.BaseDirectory;
        List<string> searched = [own, RuntimeEnvironment.GetRuntimeDirectory()];
        using var resolver = new DefaultAssemblyResolver();
        searched.ForEach(resolver.AddSearchDirectory);
        var prepared = sources.Select(source => Prepare(source, own, resolver)).ToHashSet();

        // It copies that whole folder.
        var output = Directory.CreateTempSubdirectory("flymq-schedules-");
        var run = typeof(RewritingEngine).GetMethod("Run", BindingFlags.Static | BindingFlags.NonPublic)!;
        var types = run.GetParameters().Select(p => p.ParameterType).ToArray();
        var options = types[0].GetMethod("Create", Members)!.Invoke(null, null)!;
        Set("AssembliesDirectory", own);
        Set("OutputDirectory", output.FullName);
        Set("AssemblyPaths", prepared);
        Set("DependencySearchPaths", searched);
        Set("IsRewritingConcurrentCollections", false);
        var configuration = Configuration.Create();
        run.Invoke(
            null,
            [
                options,
                configuration,
                Activator.CreateInstance(types[2], Members, null, [configuration, true], null),
                Activator.CreateInstance(types[3], nonPublic: true),
            ]
        );

        Directory.CreateDirectory(target);
        foreach (
            var name in prepared
                .Select(Path.GetFileNameWithoutExtension)
                .SelectMany(n => (string[])[$"{n}.dll", $"{n}.pdb"])
        )
        {
            File.Copy(Path.Combine(output.FullName, name), Path.Combine(target, name), overwrite: true);
        }

        output.Delete(recursive: true);

        void Set(string property, object value) => types[0].GetProperty(property, Members)!.SetValue(options, value);
    }

    private static string Prepare(string source, string folder, IAssemblyResolver resolver)
    {
        using var module = ModuleDefinition.ReadModule(
            source,
            new() { ReadSymbols = true, AssemblyResolver = resolver }
        );
        var name = module.Assembly.Name.Name;
        if (Parts.TryGetValue(name, out var needed))
        {
            var own = module.Types.Where(type => type.Namespace.StartsWith(name, StringComparison.Ordinal));
            own.Where(type => !needed.IsMatch(type.FullName)).ToList().ForEach(type => module.Types.Remove(type));
        }

        if (name != typeof(Pauses).Assembly.GetName().Name)
        {
            StandIns.PutInto(module);
        }

        // This process may run the file that is there, so it is not overwritten.
        var path = Path.Combine(folder, Path.GetFileName(source));
        File.Delete(path);
        module.Write(path, new() { WriteSymbols = true });
        return path;
    }
}
