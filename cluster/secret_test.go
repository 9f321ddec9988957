package cluster

import (
	"bytes"
	"context"
	"crypto/ed25519"
	"crypto/tls"
	"errors"
	"fmt"
	"net"
	"net/http"
	"path/filepath"
	"strings"
	"sync"
	"sync/atomic"
	"testing"

	"lockstep/internal/test/kafkatest"
)

const (
	oldSecret = "the-old-secret-of-the-test-cluster"
	newSecret = "the-new-secret-of-the-test-cluster"
)

// derived holds the keys of both secrets, so that the tests do not repeat the slow derivation for each client.
var derived = sync.OnceValue(func() map[string]secretKey {
	t := &secretTLS{read: func() ([]string, error) { return []string{oldSecret, newSecret}, nil }}
	if err := t.check(""); err != nil {
		panic(err)
	}
	return t.keys
})

func withSecrets(secrets ...string) *secretTLS {
	return &secretTLS{keys: derived(), read: func() ([]string, error) { return secrets, nil }}
}

// impostor names the key of a secret, which anyone can record, and presents a certificate without knowing the secret.
func impostor(copiesCertificate bool) *secretTLS {
	k, other := derived()[oldSecret], derived()[newSecret]
	k.cert.PrivateKey = other.cert.PrivateKey
	if !copiesCertificate {
		k.cert.Certificate = other.cert.Certificate
	}
	t := withSecrets(oldSecret)
	t.keys = map[string]secretKey{oldSecret: k}
	return t
}

// The expected key was computed with Python's hashlib and OpenSSL. If it changed, an upgrade would split a cluster.
func TestSecret_KeyIsTheSameInEveryVersion(t *testing.T) {
	t.Parallel()
	k := derived()[oldSecret]
	if got, want := fmt.Sprintf("%x %s", []byte(k.public), k.protocol), "c6b0ad5b3d2715d8e4483ef461cda9fa2a232643b0ad7905cc3ede3ea701099c lockstep-secret/37500918738ad3f6"; got != want {
		t.Errorf("got %s, want %s", got, want)
	}
}

// handshake connects two members with these credentials, and returns the error of each.
func handshake(t *testing.T, client, server credentials) (clientErr, serverErr error) {
	t.Helper()
	none := func() string { return "" }
	s := &wire{id: "n1", cluster: none, isMember: func(string) bool { return true }, tls: server}
	if err := s.open(t.Context(), "127.0.0.1:0"); err != nil {
		t.Fatal(err)
	}
	defer s.ln.Close()
	var serving sync.WaitGroup
	serving.Go(func() {
		var conn net.Conn
		if conn, serverErr = s.ln.Accept(); serverErr == nil {
			defer conn.Close()
			_, _, serverErr = s.acceptGreeting(t.Context(), conn)
		}
	})
	conn, clientErr := (&wire{id: "n2", cluster: none, tls: client}).dial(t.Context(), "n1", s.ln.Addr().String(), forRPC)
	if clientErr == nil {
		defer conn.Close()
		if state := conn.(*greetedConn).Conn.(*tls.Conn).ConnectionState(); state.Version != tls.VersionTLS13 {
			t.Errorf("TLS version %x", state.Version)
		}
	}
	serving.Wait()
	return clientErr, serverErr
}

func TestSecret_MismatchNamesTheKeyOnBothSides(t *testing.T) {
	kafkatest.NoRace(t)
	t.Parallel()
	ca := newAuthority(t, "ours")
	for name, c := range map[string]struct {
		client, server         credentials
		wantClient, wantServer string
	}{
		"another secret":  {withSecrets(newSecret), withSecrets(oldSecret), "its cluster.secret differs", "the peer has a different cluster.secret"},
		"plain to secret": {nil, withSecrets(oldSecret), "it has cluster.secret, and this node has neither", "this node has cluster.secret, but the peer has neither"},
		"secret to plain": {withSecrets(oldSecret), nil, "this node has cluster.secret, but the peer has neither", "the peer has cluster.secret or cluster.tls, but this node has neither"},
		"tls to secret":   {&memberTLS{ca.credentials("n2")}, withSecrets(oldSecret), "its cluster.tls differs", "this node has cluster.secret, but the peer has cluster.tls"},
		"secret to tls":   {withSecrets(oldSecret), &memberTLS{ca.credentials("n1")}, "its cluster.secret differs", "this node has cluster.tls, but the peer has cluster.secret"},
	} {
		clientErr, serverErr := handshake(t, c.client, c.server)
		if !strings.Contains(fmt.Sprint(clientErr), c.wantClient) || !strings.Contains(fmt.Sprint(serverErr), c.wantServer) {
			t.Errorf("%s:\nclient: %v\nserver: %v", name, clientErr, serverErr)
		}
		if !anyRefused([]error{clientErr}) {
			t.Errorf("%s: the client could bootstrap a second cluster beside this peer's: %v", name, clientErr)
		}
	}
}

//lockstep:race
func TestSecret_BothSidesMustProveIt(t *testing.T) {
	t.Parallel()
	if clientErr, serverErr := handshake(t, withSecrets(oldSecret), withSecrets(oldSecret)); clientErr != nil || serverErr != nil {
		t.Fatalf("same secret: %v; %v", clientErr, serverErr)
	}
	for copies, want := range map[bool]string{false: "not derived from cluster.secret", true: "invalid signature"} {
		if _, err := handshake(t, impostor(copies), withSecrets(oldSecret)); !strings.Contains(fmt.Sprint(err), want) {
			t.Errorf("a client without the secret: %v, want %q", err, want)
		}
		if err, _ := handshake(t, withSecrets(oldSecret), impostor(copies)); !strings.Contains(fmt.Sprint(err), want) {
			t.Errorf("a server without the secret: %v, want %q", err, want)
		}
	}
}

// recorder keeps what passes through a relay.
type recorder struct {
	mu   sync.Mutex // guards data
	data []byte
}

func (r *recorder) Write(b []byte) (int, error) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.data = append(r.data, b...)
	return len(b), nil
}

// Three nodes rotate their secret one at a time, behind relays that record every byte.
func TestSecret_RotatesAndIsNeverSent(t *testing.T) {
	kafkatest.NoRace(t)
	t.Parallel()
	r := newCalmRing(t)
	network, sent := newNetwork(r), &recorder{}
	network.record(sent)
	var secrets sync.Map
	var served atomic.Int32
	viaRelays := r.change
	r.change = func(o *Options) {
		viaRelays(o)
		id := o.Member.ID
		secrets.Store(id, []string{oldSecret})
		o.Secrets = func() ([]string, error) {
			now, _ := secrets.Load(id)
			return now.([]string), nil
		}
		o.Serving = http.HandlerFunc(func(http.ResponseWriter, *http.Request) { served.Add(1) })
	}
	r.start("n1", "n2", "n3")
	r.leader()
	commands := 0
	for _, step := range [][]string{{newSecret, oldSecret}, {newSecret}} {
		for _, id := range r.ids() {
			secrets.Store(id, step)
			network.cut(true, r.ids()...) // open connections would hide a mismatch
			network.cut(false, r.ids()...)
			for _, from := range r.ids() {
				r.nodes[from].rpc.close()
				if _, errs := r.nodes[from].queryPeers(t.Context()); anyRefused(errs) {
					t.Fatalf("%s has %d secrets: %s: %v", id, len(step), from, errs)
				}
			}
			commands++
			if _, err := r.stopLink(id, commands); err != nil {
				t.Fatalf("%s has %d secrets: %v", id, len(step), err)
			}
		}
	}

	client := func(c credentials) *rpcClients {
		s := r.stranger("n3", "", nil)
		s.w.tls = c
		return s
	}
	serve := func(c *rpcClients) (err error) {
		defer c.close()
		for _, path := range []string{"/api/v1/cluster/orders", "/node/v1/links/dr/order"} {
			err = errors.Join(err, c.call(t.Context(), "n1", path, nil, nil))
		}
		return err
	}
	for who, c := range map[string]credentials{"a client that names a peer": nil, "the old secret": withSecrets(oldSecret)} {
		r.shutOut(who, client(c))
		if err := serve(client(c)); err == nil || served.Load() != 0 {
			t.Errorf("%s: %d requests were served: %v", who, served.Load(), err)
		}
	}
	if err := serve(client(withSecrets(newSecret))); err != nil || served.Load() != 2 {
		t.Errorf("the new secret: %d requests were served: %v", served.Load(), err)
	}

	stored := storedState(t.Context(), r, "n1")
	sent.mu.Lock()
	defer sent.mu.Unlock()
	if !bytes.Contains(sent.data, []byte(secretProtocol)) || bytes.Contains(sent.data, []byte("link-1")) || !bytes.Contains(stored, []byte("link-1")) {
		t.Error("want handshakes on the wire, and commands in clear text only in the stored state")
	}
	for secret, k := range derived() {
		for _, b := range [][]byte{[]byte(secret), k.cert.PrivateKey.(ed25519.PrivateKey).Seed(), k.public} {
			if bytes.Contains(sent.data, b) || bytes.Contains(stored, b) {
				t.Errorf("%q was sent or stored", b)
			}
		}
	}
}

// storedState stops a node, and returns the content of its backup and its Raft log.
func storedState(ctx context.Context, r *ring, id string) []byte {
	r.t.Helper()
	var backup, state bytes.Buffer
	if err := r.nodes[id].Backup(ctx, &backup); err != nil {
		r.t.Fatal(err)
	}
	v, err := readSnapshot(&backup)
	if err == nil {
		err = writeView(&state, v)
	}
	if err != nil {
		r.t.Fatal(err)
	}
	r.end(id)
	return append(state.Bytes(), read(r.t, filepath.Join(r.dirs[id], logFile))...)
}
