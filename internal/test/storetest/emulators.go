package storetest

import (
	"encoding/base64"
	"net"
	"os"
	"path/filepath"
	"testing"

	"lockstep/internal/test/kafkatest"
)

// StartAzurite starts Microsoft's emulator of Blob Storage, with one account and no container. It is for long tests.
func StartAzurite(t testing.TB, account string) (addr, key string) {
	t.Helper()
	kafkatest.RequireTool(t, "azurite-blob")
	addr, key = kafkatest.Address(t), base64.StdEncoding.EncodeToString([]byte(kafkatest.Nonce(24)))
	host, port, _ := net.SplitHostPort(addr)
	startEmulator(t, addr, "env", "AZURITE_ACCOUNTS="+account+":"+key, "azurite-blob", "--blobHost", host, "--blobPort", port,
		"--inMemoryPersistence", "--disableTelemetry", "--skipApiVersionCheck", "--silent")
	return addr, key
}

// StartFakeGCS starts an emulator of Google Cloud Storage, with one bucket and no login. It is for long tests.
func StartFakeGCS(t testing.TB, bucket string) (addr string) {
	t.Helper()
	kafkatest.RequireTool(t, "fake-gcs-server")
	addr, data := kafkatest.Address(t), t.TempDir()
	if err := os.Mkdir(filepath.Join(data, bucket), 0o700); err != nil {
		t.Fatal(err)
	}
	host, port, _ := net.SplitHostPort(addr)
	startEmulator(t, addr, "fake-gcs-server", "-scheme", "http", "-host", host, "-port", port, "-backend", "memory", "-data", data)
	return addr
}

// startEmulator runs a server until the test ends, and waits until it listens.
func startEmulator(t testing.TB, addr string, argv ...string) {
	t.Helper()
	kafkatest.StartServer(t, func() error {
		conn, err := new(net.Dialer).DialContext(t.Context(), "tcp", addr)
		if err != nil {
			return err
		}
		return conn.Close()
	}, argv...)
}
