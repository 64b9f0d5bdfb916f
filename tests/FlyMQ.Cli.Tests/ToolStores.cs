using System.Diagnostics;

namespace FlyMQ.Cli.Tests;

/// <summary>Certificates, keys and stores in a temporary folder, as openssl and keytool make them.</summary>
public sealed class ToolStores : IDisposable
{
    public const string StorePassword = "store-secret",
        KeyPassword = "key-secret";

    // root signs middle, and middle signs the clients rsa and ec.
    private const string OfOpenSsl = """
        new() { openssl req -x509 -nodes -days 2 -subj "/CN=$1" -keyout "$1.key" -out "$1.pem" "${@:2}"; }
        curve=(-newkey ec -pkeyopt ec_paramgen_curve:P-256)
        new root "${curve[@]}"
        new other "${curve[@]}"
        new middle "${curve[@]}" -CA root.pem -CAkey root.key
        new ec "${curve[@]}" -CA middle.pem -CAkey middle.key
        new rsa -newkey rsa:2048 -CA middle.pem -CAkey middle.key
        new namesake "${curve[@]}" -subj /CN=middle
        new stranger "${curve[@]}" -CA namesake.pem -CAkey namesake.key -addext authorityKeyIdentifier=none
        new edwards -newkey ed25519
        cat root.pem other.pem > trusted.pem
        for kind in rsa ec; do
          cat middle.pem $kind.pem > $kind-chain.pem
          openssl pkey -in $kind.key -traditional -out $kind-plain.key
          openssl pkey -in $kind.key -aes256 -passout pass:$KEY -out $kind-pkcs8.key
          openssl pkey -in $kind.key -traditional -aes128 -passout pass:$KEY -out $kind-aes.key
          openssl pkey -in $kind.key -traditional -des3 -passout pass:$KEY -out $kind-des.key
          cat $kind-pkcs8.key $kind-chain.pem > $kind-store.pem
          openssl pkcs12 -export -name client -inkey $kind.key -in $kind.pem -certfile middle.pem -passout pass:$STORE -out $kind.p12
        done
        openssl pkcs12 -export -certpbe PBE-SHA1-3DES -keypbe PBE-SHA1-3DES -macalg sha1 -inkey rsa.key -in rsa-chain.pem -passout pass:$STORE -out old.p12
        openssl pkcs12 -in rsa.p12 -nodes -passin pass:$STORE -out with-attributes.pem
        openssl x509 -in root.pem -outform DER -out root.der
        openssl x509 -in root.pem -addtrust serverAuth -out with-trust.pem
        mkdir hashed && cp root.pem other.pem hashed && openssl rehash hashed
        """;

    private const string OfKeytool = """
        tool() { keytool -J-XX:TieredStopAtLevel=1 -J-XX:+UseSerialGC -noprompt "$@"; }
        for name in root other; do tool -importcert -alias $name -file $name.pem -keystore trusted.jks -storetype JKS -storepass $STORE; done
        copy() { tool -importkeystore -srckeystore "$1" -srcstorepass $STORE -destkeystore "$2" -deststoretype "$3" -deststorepass $STORE "${@:4}"; }
        copy trusted.jks pkcs12-inside.jks PKCS12
        copy trusted.jks trusted.jceks JCEKS
        copy rsa.p12 rsa.jks JKS -srcalias client -destkeypass $KEY
        copy ec.p12 ec.jks JKS
        copy ec.p12 keytool.p12 PKCS12
        cp ec.jks two.jks
        copy rsa.p12 two.jks JKS -srcalias client -destalias second
        # keytool gives a key of PKCS#12 the store's password. Programs that use Java's KeyStore need not.
        cat > OwnPassword.java << 'END'
        public class OwnPassword {
          public static void main(String[] names) throws Exception {
            char[] ofStore = System.getenv("STORE").toCharArray(), ofKey = System.getenv("KEY").toCharArray();
            for (var name : names) {
              var store = java.security.KeyStore.getInstance(new java.io.File(name + ".p12"), ofStore);
              store.setKeyEntry("client", store.getKey("client", ofStore), ofKey, store.getCertificateChain("client"));
              try (var file = new java.io.FileOutputStream(name + "-own.p12")) { store.store(file, ofStore); }
            }
          }
        }
        END
        java -XX:TieredStopAtLevel=1 -XX:+UseSerialGC OwnPassword.java rsa ec
        """;

    private readonly DirectoryInfo _folder = Directory.CreateTempSubdirectory("flymq-stores-");
    private readonly Lazy<bool> _hasOpenSsl,
        _hasKeytool;

    public ToolStores()
    {
        _hasOpenSsl = new(() => Run("openssl", OfOpenSsl));
        _hasKeytool = new(() => _hasOpenSsl.Value && Run("keytool", OfKeytool));
    }

    public string Folder => _folder.FullName;

    public void NeedOpenSsl() => Installed.Require(_hasOpenSsl.Value, "openssl is not installed");

    public void NeedKeytool() => Installed.Require(_hasKeytool.Value, "openssl or Java's keytool is not installed");

    public string TextOf(string name) => File.ReadAllText(Path.Combine(Folder, name));

    public void Dispose() => _folder.Delete(recursive: true);

    private bool Run(string tool, string script)
    {
        const int Missing = 99;
        var start = new ProcessStartInfo("bash", ["-ec", $"command -v {tool} || exit {Missing}\n{script}"])
        {
            WorkingDirectory = Folder,
            RedirectStandardOutput = true,
            RedirectStandardError = true,
            Environment = { ["STORE"] = StorePassword, ["KEY"] = KeyPassword },
        };
        var run = Process.RunAndCaptureText(start);
        Assert.True(run.ExitStatus.ExitCode is 0 or Missing, run.StandardOutput + run.StandardError);
        return run.ExitStatus.ExitCode == 0;
    }
}
