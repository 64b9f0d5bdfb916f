using System.Security.Cryptography.X509Certificates;
using System.Text;
using FlyMQ.Admin.Contracts;
using FlyMQ.Cli.Mirrors.Settings;

namespace FlyMQ.Cli.Tests;

public sealed class ClientPropertiesTests(ToolStores stores) : IClassFixture<ToolStores>
{
    private const string Sasl = "security.protocol=SASL_PLAINTEXT\nsasl.mechanism=PLAIN\n",
        Jaas = Sasl + "sasl.jaas.config=org.apache.kafka.common.security.plain.PlainLoginModule required ",
        OAuth = Sasl + "sasl.mechanism=OAUTHBEARER\nsasl.oauthbearer.token.endpoint.url=https://login.test/token\n",
        Bearer = "sasl.jaas.config=org.apache.kafka.common.security.oauthbearer.OAuthBearerLoginModule required ",
        Tls = "security.protocol=SSL\n",
        StoreOpens = $"\nssl.keystore.password={ToolStores.StorePassword}",
        TrustOpens = $"\nssl.truststore.password={ToolStores.StorePassword}",
        KeyOpens = $"\nssl.key.password={ToolStores.KeyPassword}";

    [Theory]
    [InlineData(Jaas + "username=\"anna\" password=\"a b;=#c\";", "a b;=#c")]
    [InlineData(Jaas + "\\\n   username='anna' \\\n\tpassword='say \"no\"' ;  ", "say \"no\"")]
    [InlineData(Jaas + "password = open-sesame /* why */ username = anna; // who", "open-sesame")]
    [InlineData(Jaas + """username\="anna" password\="q\\"b\\\\s\\101\u00e4//${x}";""", "q\"b\\sAä//${x}")]
    [InlineData(Jaas + "username=\"anna\" password=\"java\";\nsasl.username=bert\nsasl.password=other", "java")]
    [InlineData(Sasl + "sasl.username = anna\nsasl.password = a\\tb\\\n# sasl.password=old", "a\\tb\\")]
    [InlineData(Sasl + "sasl.password=first\nsasl.password=\"a=b\" #c \nsasl.username=anna", "\"a=b\" #c")]
    [InlineData(
        "! a comment \\\nsecurity.protocol : sasl_plaintext\n  sasl.mechanism plain\nsasl.jaas.config:shaded.PlainLoginModule REQUIRED username=anna password=x;",
        "x"
    )]
    public void A_password_is_read_as_its_client_reads_it(string text, string password) =>
        Assert.Equal(new MirrorSource("kafka:9092", null, new("PLAIN", "anna", password)), Read(text));

    [Theory]
    [InlineData("utf-8", "\r\n")]
    [InlineData("utf-16", "\r\n")]
    [InlineData("utf-32", "\r")]
    public void Encodings_and_line_ends_change_nothing(string name, string lineEnd)
    {
        var encoding = Encoding.GetEncoding(name);
        var text = (Jaas + "\\\n username=\"anna\" \\\n password=\"Käse\";\n").Replace(
            "\n",
            lineEnd,
            StringComparison.Ordinal
        );
        var file = Write([.. encoding.GetPreamble(), .. encoding.GetBytes(text)]);
        Assert.Equal(new MirrorSasl("PLAIN", "anna", "Käse"), SourceSettings.Of("kafka:9092", file).Sasl);
    }

    [Fact]
    public void Another_encoding_is_not_guessed()
    {
        var error = Assert.Throws<IOException>(() => Write(Encoding.Latin1.GetBytes("group.id=a\nsasl.password=Käse")));
        Assert.Contains("is not UTF-8 in line 2", error.Message, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("bootstrap.servers=one:1, SASL_SSL://two:2,\\\n  [::1]:3,", null, "one:1,two:2,[::1]:3")]
    [InlineData("metadata.broker.list=one,[::1]", null, "one:9092,[::1]:9092")]
    [InlineData("bootstrap.servers=one:1", "two:2", "two:2")]
    [InlineData("group.id=billing", null, "present:9")]
    public void The_addresses_come_from_the_option_or_the_file(string text, string? from, string bootstrap) =>
        Assert.Equal(new MirrorSource(bootstrap), SourceSettings.Of(from, Write(text), usual: "present:9"));

    [Theory]
    [InlineData("", true)]
    [InlineData("ssl.endpoint.identification.algorithm=HTTPS\nssl.ca.location=probe", true)]
    [InlineData("ssl.endpoint.identification.algorithm=", false)]
    [InlineData("ssl.endpoint.identification.algorithm=none", false)]
    public void The_hosts_name_is_checked_unless_the_file_says_no(string text, bool isChecked) =>
        Assert.Equal(new MirrorTls(CheckHostName: isChecked), Read(Tls + text).Tls);

    [Fact]
    public void Settings_without_effect_are_named()
    {
        var file = Write(Sasl + "sasl.username=a\nsasl.password=b\nacks=all\nssl.ca.location=x\nsasl.pasword=c");
        SourceSettings.Of("kafka:9092", file);
        Assert.Equal(["ssl.ca.location", "sasl.pasword"], file.Ignored.Select(property => property.Key));
    }

    [Theory]
    [InlineData("security.protocol=SASL_SSL", "line 1: security.protocol needs sasl.mechanism")]
    [InlineData(Sasl + "sasl.mechanism=GSSAPI", "line 3: sasl.mechanism is GSSAPI, which is not supported")]
    [InlineData(Sasl + "sasl.mechanism=OAUTHBEARER", "needs sasl.oauthbearer.token.endpoint.url")]
    [InlineData(OAuth + Bearer + "clientSecret=secret;", "needs a client's id")]
    [InlineData(OAuth + "sasl.oauthbearer.token.endpoint.url=file:///secret", "is no address with https://")]
    [InlineData(
        OAuth + "sasl.login.callback.handler.class=aws.IAMOAuthBearerLoginCallbackHandler",
        "handler.class is not supported"
    )]
    [InlineData(OAuth + "sasl.oauthbearer.assertion.file=secret", "assertion.file is not supported")]
    [InlineData(OAuth + "sasl.oauthbearer.method=default", "Accepted, without quotes or a comment: oidc")]
    [InlineData(OAuth + "sasl.oauthbearer.extensions=secret", "is not of the form name=value")]
    [InlineData(
        OAuth + "sasl.jaas.config=PlainLoginModule required password=secret;",
        "Accepted: OAuthBearerLoginModule"
    )]
    [InlineData(Sasl + "sasl.mechanism=AWS_MSK_IAM", "AWS_MSK_IAM, which is not supported")]
    [InlineData(Sasl + "sasl.mechanism=PLAIN\\\nsasl.password=secret", "sasl.mechanism is not supported")]
    [InlineData(Sasl + "sasl.password=secret", "needs sasl.jaas.config, or sasl.username and sasl.password")]
    [InlineData(Sasl + "sasl.client.callback.handler.class=Mine", "sasl.client.callback.handler.class is not")]
    [InlineData(Sasl + "sasl.jaas.config=com.sun.Krb5LoginModule required keyTab=\"secret\";", "has Krb5LoginModule")]
    [InlineData(Jaas + "username=a password=secret tokenauth=\"true\";", "Delegation tokens")]
    [InlineData(Jaas + "username=a;", "needs a username and a password")]
    [InlineData(Jaas + "\n username=a\n password=secret;", "ends with a backslash")]
    [InlineData(Jaas + "username=a password=“secret”;", "Check its quotes")]
    [InlineData(Jaas + "username=a password=\"secret;", "Check its quotes")]
    [InlineData(Jaas + "username=a password=\"${file:/etc/secret:key}\";", "comes from a config provider")]
    [InlineData(Jaas + "username=a password=\"${vault:secret}\";\nconfig.providers=vault", "config provider")]
    [InlineData("security.protocol=\"SSL\"", "Accepted, without quotes or a comment: PLAINTEXT, SSL")]
    [InlineData("spring.kafka.properties.security.protocol=SSL", "without prefixes")]
    [InlineData("KAFKA_SECURITY_PROTOCOL=SSL", "without prefixes")]
    [InlineData("{ \"SecurityProtocol\": \"Ssl\" }", "without prefixes")]
    [InlineData("bootstrap.servers=anna:secret@kafka:9092", "bootstrap.servers is no list of addresses")]
    [InlineData("acks=all", "Name the source with --from")]
    [InlineData("0\u0082\0\0secret", "is no text")]
    [InlineData(Tls + "enable.ssl.certificate.verification=false", "verification is false, which is not supported")]
    [InlineData(Tls + "ssl.crl.location=crl.pem", "ssl.crl.location is not supported")]
    [InlineData(Tls + "ssl.keystore.type=PKCS11", "PKCS11, which is not supported")]
    [InlineData(Tls + "ssl.truststore.location=/nowhere.jks", "names /nowhere.jks, which is not on this machine")]
    [InlineData(Tls + "ssl.keystore.key=-----BEGIN PRIVATE KEY-----\nsecret\n-----END PRIVATE KEY-----", "cut off")]
    public void What_cannot_work_is_refused_by_name_and_without_the_secret(string text, string message) =>
        AssertRefused(text, message, text.Contains("protocol", StringComparison.Ordinal) ? "kafka:9092" : null);

    [Theory]
    [InlineData("ssl.ca.location=trusted.pem", "root other")]
    [InlineData("ssl.ca.location=hashed", "root other")]
    [InlineData("ssl.ca.location=root.der", "root")]
    [InlineData("ssl.ca.location=with-trust.pem", "root")]
    [InlineData("ssl.ca.pem=<trusted.pem>", "root other")]
    [InlineData("ssl.truststore.type=PEM\nssl.truststore.location=trusted.pem", "root other")]
    [InlineData("ssl.truststore.type=PEM\nssl.truststore.certificates=<trusted.pem>", "root other")]
    public void Authorities_come_from_PEM(string text, string names)
    {
        stores.NeedOpenSsl();
        AssertTrusts(text, names);
    }

    [Theory]
    [InlineData("rsa", "ssl.key.location=rsa.key\nssl.certificate.location=rsa-chain.pem" + KeyOpens)]
    [InlineData("rsa", "ssl.key.location=rsa-plain.key\nssl.certificate.location=rsa-chain.pem")]
    [InlineData("ec", "ssl.key.location=ec-plain.key\nssl.certificate.location=ec-chain.pem")]
    [InlineData("rsa", "ssl.key.location=rsa-des.key\nssl.certificate.location=rsa-chain.pem" + KeyOpens)]
    [InlineData("ec", "ssl.key.location=ec-aes.key\nssl.certificate.location=ec-chain.pem" + KeyOpens)]
    [InlineData("rsa", "ssl.key.location=with-attributes.pem\nssl.certificate.location=with-attributes.pem")]
    [InlineData("rsa", "ssl.key.pem=<rsa-aes.key>\nssl.certificate.pem=<rsa-chain.pem>" + KeyOpens)]
    [InlineData("ec", "ssl.keystore.key=<ec-pkcs8.key>\nssl.keystore.certificate.chain=<ec-chain.pem>" + KeyOpens)]
    [InlineData("rsa", "ssl.keystore.type=PEM\nssl.keystore.location=rsa-store.pem" + KeyOpens)]
    [InlineData("rsa", "ssl.keystore.location=rsa.p12" + StoreOpens)]
    [InlineData("rsa", "ssl.keystore.location=old.p12" + StoreOpens)]
    [InlineData("ec", "ssl.keystore.type=PKCS12\nssl.keystore.location=ec.p12" + StoreOpens)]
    public void The_own_key_comes_from_what_openssl_makes(string kind, string text)
    {
        stores.NeedOpenSsl();
        AssertShows(text, kind);
    }

    [Theory]
    [InlineData("ssl.keystore.location=rsa.p12", "PKCS#12 store that needs ssl.keystore.password")]
    [InlineData("ssl.keystore.location=rsa.p12\nssl.keystore.password=secret", "ssl.keystore.password does not open")]
    [InlineData("ssl.keystore.location=rsa-store.pem", "needs ssl.key.password")]
    [InlineData("ssl.keystore.location=rsa-store.pem\nssl.key.password=secret", "ssl.key.password does not open")]
    [InlineData("ssl.key.location=rsa-des.key\nssl.key.password=secret", "ssl.key.password does not open")]
    [InlineData("ssl.key.location=rsa.key\nssl.certificate.location=ec.pem", "a key without its certificate")]
    [InlineData("ssl.key.location=edwards.key\nssl.certificate.location=edwards.pem", "neither RSA nor ECDSA")]
    [InlineData("ssl.key.location=rsa.pem", "has no private key")]
    [InlineData("ssl.certificate.location=rsa.pem", "needs its key")]
    [InlineData("ssl.ca.location=rsa.key", "has no certificate")]
    public void A_store_that_cannot_be_used_is_refused(string text, string message)
    {
        stores.NeedOpenSsl();
        AssertRefused(Tls + text, message);
    }

    [Fact]
    [Trait("long", "mirrors")]
    public void The_stores_of_keytool_are_read_by_their_content()
    {
        stores.NeedKeytool();
        AssertTrusts("ssl.truststore.location=trusted.jks" + TrustOpens, "root other");
        AssertTrusts("ssl.truststore.location=trusted.jks", "root other");
        AssertTrusts("ssl.truststore.location=pkcs12-inside.jks" + TrustOpens, "root other");
        AssertTrusts("ssl.truststore.location=rsa.jks" + TrustOpens, "rsa");
        AssertShows("ssl.keystore.location=rsa.jks" + StoreOpens + KeyOpens, "rsa");
        AssertShows("ssl.keystore.type=PKCS12\nssl.keystore.location=ec.jks" + StoreOpens, "ec");
        AssertShows("ssl.keystore.location=keytool.p12" + StoreOpens, "ec");
        AssertRefused(Tls + "ssl.keystore.location=rsa.jks" + StoreOpens, "Check ssl.key.password");
        AssertRefused(Tls + "ssl.keystore.location=two.jks" + StoreOpens, "has 2 private keys");
        AssertRefused(Tls + "ssl.keystore.location=trusted.jks" + StoreOpens, "has no private key");
        AssertRefused(Tls + "ssl.truststore.location=trusted.jceks" + TrustOpens, "JCEKS");
        AssertRefused(Tls + "ssl.truststore.location=trusted.jks\nssl.truststore.password=secret", "does not open");
        foreach (var name in (string[])["trusted.jks", "pkcs12-inside.jks"])
        {
            var whole = File.ReadAllBytes(Path.Combine(stores.Folder, name));
            foreach (var size in (int[])[0, 3, 4, 10, 100, whole.Length - 30])
            {
                File.WriteAllBytes(Path.Combine(stores.Folder, "cut"), whole[..size]);
                AssertRefused(Tls + "ssl.truststore.location=cut", "line 2: ssl.truststore.location");
            }
        }
    }

    [Fact]
    [Trait("long", "mirrors")]
    public void A_key_of_PKCS12_may_have_its_own_password()
    {
        stores.NeedKeytool();
        const string Store = "ssl.keystore.location=rsa-own.p12";
        AssertShows(Store + StoreOpens + KeyOpens, "rsa");
        AssertShows("ssl.keystore.location=ec-own.p12" + StoreOpens + KeyOpens, "ec");
        AssertRefused(Tls + Store + StoreOpens, "needs ssl.key.password");
        AssertRefused(Tls + Store + StoreOpens + "\nssl.key.password=secret", "ssl.key.password does not open");
        AssertRefused(Tls + Store + KeyOpens + "\nssl.keystore.password=secret", "ssl.keystore.password does not open");
    }

    [Theory]
    [InlineData(
        OAuth
            + "sasl.login.callback.handler.class=org.apache.kafka.common.security.oauthbearer.secured.OAuthBearerLoginCallbackHandler\n"
            + Bearer
            + "clientId='anna' clientSecret='a+b' scope='read write' extension_logicalCluster='lkc-1' extension_pool='p';",
        "a+b"
    )]
    [InlineData(
        OAuth
            + "sasl.oauthbearer.client.credentials.client.id=anna\nsasl.oauthbearer.client.credentials.client.secret=a+b\n"
            + "sasl.oauthbearer.scope=read write\nsasl.oauthbearer.header.urlencode=true\n"
            + Bearer
            + "clientId=other extension_logicalCluster='lkc-1' extension_pool='p';",
        "a%2Bb"
    )]
    [InlineData(
        OAuth
            + "sasl.oauthbearer.method=OIDC\nsasl.oauthbearer.client.id=anna\nsasl.oauthbearer.client.secret=a\\tb\n"
            + "sasl.oauthbearer.scope=read%20write\nsasl.oauthbearer.extensions=logicalCluster=lkc-1, pool=p",
        "a\\tb"
    )]
    public void Client_credentials_are_read_as_their_client_sends_them(string text, string secret)
    {
        var file = Write(text);
        var sasl = SourceSettings.Of("kafka:9092", file).Sasl!;

        Assert.Equal(("OAUTHBEARER", "anna", secret), (sasl.Mechanism, sasl.User, sasl.Password));
        Assert.Equal(
            new MirrorTokens("https://login.test/token", "read write"),
            sasl.Tokens! with
            {
                Extensions = null,
            }
        );
        Assert.Equal(
            new Dictionary<string, string> { ["logicalCluster"] = "lkc-1", ["pool"] = "p" },
            sasl.Tokens.Extensions
        );
        Assert.Empty(file.Ignored);
    }

    [Theory]
    [InlineData(Bearer + "clientId=a clientSecret=b ssl.truststore.location='root.pem';")]
    [InlineData("sasl.oauthbearer.client.id=a\nsasl.oauthbearer.client.secret=b\nhttps.ca.location=root.pem")]
    public void The_token_endpoint_has_authorities_of_its_own(string text)
    {
        stores.NeedOpenSsl();
        Assert.Equal(stores.TextOf("root.pem"), Read(OAuth + text).Sasl!.Tokens!.TrustedCertificates);
    }

    private void AssertTrusts(string text, string names) =>
        Assert.Equal(
            names.Split(' ').SelectMany(name => Thumbprints(stores.TextOf($"{name}.pem"))).Order(),
            Thumbprints(Read(Tls + text).Tls!.TrustedCertificates!).Order()
        );

    private void AssertShows(string text, string kind)
    {
        var tls = Read(Tls + text).Tls!;
        Assert.Equal(stores.TextOf($"{kind}.pem") + stores.TextOf("middle.pem"), tls.CertificateChain);
        using var paired = X509Certificate2.CreateFromPem(stores.TextOf($"{kind}.pem"), tls.PrivateKey);
        Assert.True(paired.HasPrivateKey);
    }

    private void AssertRefused(string text, string message, string? from = "kafka:9092")
    {
        var error = Assert.Throws<IOException>(() => SourceSettings.Of(from, Write(text)));
        Assert.Contains(message, error.Message, StringComparison.Ordinal);
        Assert.DoesNotContain("secret", error.Message, StringComparison.Ordinal);
    }

    private static IEnumerable<string> Thumbprints(string pem)
    {
        X509Certificate2Collection all = [];
        all.ImportFromPem(pem);
        return all.Select(certificate => certificate.Thumbprint);
    }

    private MirrorSource Read(string text) => SourceSettings.Of("kafka:9092", Write(text));

    /// <param name="text">Has a file's name in angle brackets for that file's lines, joined by backslashes.</param>
    private ClientProperties Write(string text)
    {
        var parts = text.Split('<', '>')
            .Select((part, i) => i % 2 == 0 ? part : string.Join("\\\n  ", stores.TextOf(part).TrimEnd().Split('\n')));
        return Write(Encoding.UTF8.GetBytes(string.Concat(parts)));
    }

    private ClientProperties Write(byte[] bytes)
    {
        var path = Path.Combine(stores.Folder, "client.properties");
        File.WriteAllBytes(path, bytes);
        return ClientProperties.Read(path);
    }
}
