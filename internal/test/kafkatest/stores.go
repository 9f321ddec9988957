package kafkatest

import (
	"os/exec"
	"path/filepath"
	"testing"
)

// Stores are the client's files of Certs as keytool writes them.
type Stores struct {
	Truststore, Keystore       string
	StorePassword, KeyPassword string // the same for PKCS12
}

// Keytool makes stores of a type, JKS or PKCS12. Their names end in .jks either way.
func (c *Certs) Keytool(t testing.TB, storeType string) Stores {
	t.Helper()
	RequireTool(t, "keytool")
	RequireTool(t, "openssl")
	dir := t.TempDir()
	s := Stores{filepath.Join(dir, "trust.jks"), filepath.Join(dir, "client.jks"), "store-hunter2", "store-hunter2"}
	if storeType == "JKS" {
		s.KeyPassword = "key-hunter2"
	}
	imported := filepath.Join(dir, "imported.p12") // keytool reads no PEM key
	for _, command := range [][]string{
		{"openssl", "pkcs12", "-export", "-in", c.CertFile, "-inkey", c.KeyFile, "-name", "client", "-passout", "pass:imported", "-out", imported},
		{"keytool", "-importkeystore", "-srckeystore", imported, "-srcstorepass", "imported", "-srcalias", "client", "-noprompt",
			"-deststoretype", storeType, "-destkeystore", s.Keystore, "-deststorepass", s.StorePassword, "-destkeypass", s.KeyPassword},
		{"keytool", "-importcert", "-file", c.CAFile, "-noprompt", "-storetype", storeType, "-keystore", s.Truststore, "-storepass", s.StorePassword},
	} {
		if out, err := exec.CommandContext(t.Context(), command[0], command[1:]...).CombinedOutput(); err != nil {
			t.Fatalf("%s: %v\n%s", command, err, out)
		}
	}
	return s
}
