package properties

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
)

func testEnv(name string) (string, bool) { return "from-env", name == "SET" }

// translate returns one line for each setting.
func translate(t *testing.T, text string, o Overrides) (lines string, files []string) {
	t.Helper()
	f, err := Parse([]byte(text))
	if err != nil {
		t.Fatal(err)
	}
	settings, files := Client(f, o, testEnv)
	for _, s := range settings {
		if s.Err != nil {
			lines += fmt.Sprintf("%d: refused %s: %s %v\n", s.Line, s.Key, s.Origin, s.Err)
		} else {
			lines += strings.TrimSpace(fmt.Sprintf("%d: %s %s%s", s.Line, s.Key, s.Value, strings.Join(s.List, "|"))) + "\n"
		}
	}
	return lines, files
}

func samples(t testing.TB) map[string]string {
	t.Helper()
	names, err := filepath.Glob("testdata/*.properties")
	if err != nil || len(names) == 0 {
		t.Fatalf("no samples: %v", err)
	}
	texts := map[string]string{}
	for _, name := range names {
		data, err := os.ReadFile(name)
		if err != nil {
			t.Fatal(err)
		}
		texts[name] = string(data)
	}
	return texts
}

// Each sample has a .want file with its settings.
func TestClient_Samples(t *testing.T) {
	t.Parallel()
	for name, text := range samples(t) {
		got, _ := translate(t, text, Overrides{})
		golden := strings.TrimSuffix(name, ".properties") + ".want"
		if os.Getenv("UPDATE_GOLDEN") == "1" {
			if err := os.WriteFile(golden, []byte(got), 0o644); err != nil {
				t.Fatal(err)
			}
		}
		want, err := os.ReadFile(golden)
		if diff := cmp.Diff(string(want), got); err != nil || diff != "" {
			t.Errorf("%s: %v (-want +got):\n%s", name, err, diff)
		}
	}
}

const (
	plainLogin = "security.protocol=SASL_PLAINTEXT\nsasl.mechanism=PLAIN\n"
	plainJAAS  = plainLogin + "sasl.jaas.config=org.apache.kafka.common.security.plain.PlainLoginModule required username=\"pat\" "
	oauthJAAS  = "security.protocol=SASL_SSL\nsasl.mechanism=OAUTHBEARER\nsasl.jaas.config=org.apache.kafka.common.security.oauthbearer.OAuthBearerLoginModule required "
	kerberos   = "security.protocol=SASL_SSL\nsasl.mechanism=GSSAPI\nsasl.jaas.config=com.sun.security.auth.module.Krb5LoginModule required useKeyTab=true;\n"
)

func TestClient_RefusesWithTheLineAndNoSecret(t *testing.T) {
	t.Parallel()
	for text, want := range map[string]string{
		kerberos: "3: refused sasl.keytab_file: sasl.jaas.config has no keyTab, and Lockstep uses no Kerberos ticket cache",
		"security.protocol=SASL_SSL\nsasl.kerberos.service.name=kafka":                   "2: refused sasl.keytab_file: sasl.kerberos.service.name needs a Kerberos keytab",
		oauthJAAS + `oauth.client.assertion.type="saml2";`:                               "the option oauth.client.assertion.type",
		plainLogin + `sasl.jaas.config=com.example.Login required password="hunter2";`:   "3: refused sasl.password: sasl.jaas.config names com.example.Login",
		plainLogin + "sasl.login.callback.handler.class=com.example.Handler":             "3: refused sasl.password: sasl.login.callback.handler.class names com.example.Handler",
		plainLogin + "sasl.login.class=hunter2":                                          "names (not a class name)",
		plainLogin + "sasl.passwordhunter2X y":                                           "3: refused : a key that starts with sasl. is",
		plainLogin + "sasl.password={{ CLUSTER_API_SECRET }}":                            "3: refused sasl.password: sasl.password has a placeholder",
		plainLogin + "security.providers=com.example.Provider":                           "3: refused : security.providers",
		plainJAAS + `password="hunter2" tokenauth="true";`:                               "the option tokenauth",
		plainJAAS + `password="a"hunter2="b";`:                                           "an unknown option",
		plainJAAS + `password="${PASSWORD}";`:                                            "write ${env:NAME}",
		plainJAAS + `password="${env:UNSET}";`:                                           `variable "UNSET", which is not set`,
		plainJAAS + `password="${hunter2:x}";`:                                           "has no config.providers.NAME.class",
		plainJAAS + `password="${file:testdata/none:k}";`:                                `"testdata/none", which cannot be read`,
		plainJAAS + "password=\"${v:a:b}\";\nconfig.providers.v.class=com.example.Vault": "provider com.example.Vault of line 4",
		oauthJAAS + `oauth.refresh.token="hunter2";`:                                     "the option oauth.refresh.token",
		oauthJAAS + ";\nsasl.oauthbearer.assertion.private.key.password=hunter2":         "4: refused : sasl.oauthbearer.assertion.private.key.password",
		"security.protocol=SSL\nssl.keystore.type=PKCS11":                                "2: refused tls.keystore_file",
		"security.protocol=SSL\nssl.truststore.locaton=/a":                               "2: refused : ssl.truststore.locaton",
		"security.protocol=SSL\nssl.cipher.suites=TLS_AES_256_GCM_SHA384":                "2: refused : ssl.cipher.suites",
		"security.protocol=SSL\nssl.enabled.protocols=TLSv1.1":                           "2: refused tls.min_version",
		"security.protocol=SSL # hunter2":                                                "1: refused : security.protocol is none of",
		"acks=all\nssl.keystore.password=hunter2":                                        "2: refused : ssl.keystore.password has no effect without security.protocol",
	} {
		got, _ := translate(t, text, Overrides{})
		var refusals string
		for line := range strings.Lines(got) {
			if strings.Contains(line, ": refused ") {
				refusals += line
			}
		}
		if !strings.Contains(refusals, want) || strings.Contains(refusals, "hunter2") {
			t.Errorf("%s\ngives\n%swant %q and no secret", text, got, want)
		}
	}
}

func TestClient_Overrides(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		text string
		o    Overrides
		want string
	}{
		{"security.protocol=PLAINTEXT\nssl.keystore.type=PKCS11\nsasl.mechanism=GSSAPI", Overrides{}, ""},
		{"ssl.truststore.location=/ca.jks", Overrides{TLS: true}, "1: tls.truststore_file /ca.jks\n"},
		{plainJAAS, Overrides{SASL: true, Mechanism: "scram-sha-512"}, "1: sasl\n2: sasl.mechanism plain\n3: sasl.username pat\n"},
		{plainJAAS, Overrides{SASL: true, Mechanism: "oauthbearer"}, "1: sasl\n2: sasl.mechanism plain\n"},
	} {
		if got, _ := translate(t, c.text, c.o); got != c.want {
			t.Errorf("%s with %+v gives\n%swant\n%s", c.text, c.o, got, c.want)
		}
	}
}

func TestClient_ConfigProviders(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	secrets, single := filepath.Join(dir, "secrets.properties"), filepath.Join(dir, "single")
	for name, text := range map[string]string{secrets: "\ufeffpw = from-file \r\n", single: "from-directory\n"} {
		if err := os.WriteFile(name, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	got, files := translate(t, plainJAAS+fmt.Sprintf(`password="${f:%[1]s:pw} ${file:%[1]s:pw} ${env:SET} ${directory:%[2]s:single}";
config.providers=f
config.providers.f.class=org.apache.kafka.common.config.provider.FileConfigProvider
group.id=${vault:not:used}`, secrets, dir), Overrides{})
	if !strings.HasSuffix(got, "3: sasl.password from-file from-file from-env from-directory\n") || !cmp.Equal(files, []string{secrets, single}) {
		t.Errorf("settings:\n%sfiles %q", got, files)
	}
}

// Each setting has a line and an origin, and a refusal is one line.
func FuzzClient(f *testing.F) {
	for _, text := range samples(f) {
		f.Add(text)
	}
	f.Add(kerberos)
	f.Fuzz(func(t *testing.T, text string) {
		file, err := Parse([]byte(text))
		for _, e := range file {
			if m := variable.FindAllStringSubmatch(e.Value, -1); len(m) > 1 || len(m) == 1 && m[0][2] != "" {
				return // it would read files of this machine
			}
		}
		if err != nil {
			return
		}
		settings, _ := Client(file, Overrides{}, testEnv)
		for _, s := range settings {
			if s.Line < 1 || s.Origin == "" || s.Key == "" && s.Err == nil || s.Err != nil && strings.ContainsAny(s.Origin+s.Err.Error(), "\n\r") {
				t.Fatalf("%+v", s)
			}
		}
	})
}
