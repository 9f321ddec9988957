package mm2config_test

import (
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	"github.com/google/go-cmp/cmp/cmpopts"

	"lockstep/config"
)

func TestMM2_KerberosAndAssertions(t *testing.T) {
	t.Parallel()
	const (
		url      = "https://login.example/token"
		sasl     = oneFlow + "a.security.protocol=SASL_SSL\n"
		oauth    = sasl + "a.sasl.mechanism=OAUTHBEARER\na.sasl.oauthbearer.token.endpoint.url=" + url + "\n"
		module   = "a.sasl.jaas.config=org.apache.kafka.common.security.oauthbearer.OAuthBearerLoginModule required "
		file     = "testdata/secrets/a-user/password"
		resource = `kind: KafkaMirrorMaker2
spec:
  target: {alias: b, bootstrapServers: "b:1"}
  mirrors:
  - sourceConnector: {}
    source:
      alias: a
      bootstrapServers: a:1
      authentication:
        type: oauth
        tokenEndpointUri: ` + url + `
        clientAssertionType: urn:ietf:params:oauth:client-assertion-type:jwt-bearer
        `
	)
	planted, inFile := config.NewSecret("planted"), config.NewSecret("file:"+file)
	variables := []string{"KAFKA_A_SASL_ASSERTION=planted", "KAFKA_A_SASL_ASSERTION_KEY_PASSWORD=planted", "KAFKA_A_SASL_TOKEN_KEYSTORE_PASSWORD=planted"}
	revealed := cmp.Transformer("reveal", func(s config.Secret) string { value, _ := s.Reveal(); return value })
	for _, c := range []struct {
		text string
		want config.SASL
	}{
		{sasl + "sasl.kerberos.service.name=k\na.sasl.jaas.config=com.sun.security.auth.module.Krb5LoginModule required useKeyTab=true principal='p@R' keyTab='" + file + "';",
			config.SASL{Mechanism: "gssapi", Principal: "p@R", KeytabFile: file, ServiceName: "k"}},
		{oauth + "a.sasl.oauthbearer.assertion.claim.iss=i\na.sasl.oauthbearer.assertion.claim.exp.seconds=1\n" +
			"a.sasl.oauthbearer.assertion.private.key.passphrase=planted\na.sasl.oauthbearer.assertion.private.key.file=" + file,
			config.SASL{AssertionIssuer: "i", AssertionLifetime: 1e9, AssertionKeyFile: file, AssertionKeyPassword: planted}},
		{oauth + module + "oauth.client.assertion=planted;", config.SASL{Assertion: planted}},
		{oauth + module + "clientId=c ssl.keystore.password=planted ssl.keystore.location='" + file + "';",
			config.SASL{ClientID: "c", TokenKeystoreFile: file, TokenKeystorePassword: planted}},
		{resource + "clientAssertionLocation: " + file, config.SASL{Assertion: inFile}},
		{resource + "clientAssertion: {secretName: a-user, key: password}", config.SASL{Assertion: inFile}},
	} {
		if c.want.Mechanism == "" {
			c.want.Mechanism, c.want.TokenURL = "oauthbearer", url
		}
		original := write(t, c.text)
		text, _, err := config.ImportMM2([]string{original}, env)
		if err != nil || strings.Contains(text, "planted") {
			t.Fatalf("%s\n%v\n%s", c.text, err, text)
		}
		imported, err := config.Load(config.Source{Text: []byte(text), Env: variables})
		if err != nil {
			t.Fatalf("%v\n%s", err, text)
		}
		for _, got := range []*config.Config{load(t, original), imported} {
			if diff := cmp.Diff(&c.want, got.Clusters["a"].SASL, revealed, cmpopts.EquateEmpty()); diff != "" {
				t.Errorf("%s\n(-want +got):\n%s", c.text, diff)
			}
		}
	}
}
