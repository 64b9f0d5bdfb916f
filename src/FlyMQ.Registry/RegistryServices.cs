using FlyMQ.Registry.Store;

namespace FlyMQ.Registry;

/// <summary>A node's one registry, which its own port and the admin API share. It is built for the first request that needs it.</summary>
public sealed class RegistryServices
{
    public RegistryServices(RegistryParts parts)
    {
        Store = new RegistryStore(parts);
        Work = new SchemaWork(parts.Guard);
        Registrations = new Registrations(Store, Work);
        Deletions = new Deletions(Store);
        Settings = new SettingChanges(Store);
    }

    public RegistryStore Store { get; }

    public SchemaWork Work { get; }

    public Registrations Registrations { get; }

    public Deletions Deletions { get; }

    public SettingChanges Settings { get; }
}
