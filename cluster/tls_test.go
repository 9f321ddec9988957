package cluster

import (
	"bytes"
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/json"
	"encoding/pem"
	"errors"
	"fmt"
	"maps"
	"math/big"
	"net"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"lockstep/config"
)

// authority issues certificates for tests.
type authority struct {
	t    *testing.T
	cert *x509.Certificate
	key  *ecdsa.PrivateKey
	next int64
}

func newAuthority(t *testing.T, name string) *authority {
	t.Helper()
	a := &authority{t: t, next: 2}
	template := &x509.Certificate{SerialNumber: big.NewInt(1), Subject: pkix.Name{CommonName: name}, IsCA: true, BasicConstraintsValid: true,
		KeyUsage: x509.KeyUsageCertSign, NotBefore: time.Now().Add(-time.Hour), NotAfter: time.Now().Add(time.Hour)}
	a.cert, a.key = a.sign(template, nil, nil)
	return a
}

func (a *authority) sign(template, parent *x509.Certificate, by *ecdsa.PrivateKey) (*x509.Certificate, *ecdsa.PrivateKey) {
	a.t.Helper()
	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	if err != nil {
		a.t.Fatal(err)
	}
	if parent == nil {
		parent, by = template, key
	}
	der, err := x509.CreateCertificate(rand.Reader, template, parent, &key.PublicKey, by)
	if err != nil {
		a.t.Fatal(err)
	}
	cert, err := x509.ParseCertificate(der)
	if err != nil {
		a.t.Fatal(err)
	}
	return cert, key
}

func (a *authority) pem() []byte {
	return pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: a.cert.Raw})
}

// issue writes a certificate for some names, and its key.
func (a *authority) issue(files TLS, names ...string) {
	a.t.Helper()
	a.next++
	cert, key := a.sign(&x509.Certificate{SerialNumber: big.NewInt(a.next), Subject: pkix.Name{CommonName: "lockstep"}, DNSNames: names,
		NotBefore: time.Now().Add(-time.Hour), NotAfter: time.Now().Add(time.Hour),
		ExtKeyUsage: []x509.ExtKeyUsage{x509.ExtKeyUsageServerAuth, x509.ExtKeyUsageClientAuth}}, a.cert, a.key)
	der, err := x509.MarshalECPrivateKey(key)
	if err != nil {
		a.t.Fatal(err)
	}
	writeFile(a.t, files.KeyFile, pem.EncodeToMemory(&pem.Block{Type: "EC PRIVATE KEY", Bytes: der}))
	writeFile(a.t, files.CertFile, pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: cert.Raw}))
}

// anonymous sends a greeting without a certificate. The error is nil if there is any response.
func (a *authority) anonymous(address string) (net.Conn, error) {
	roots := x509.NewCertPool()
	roots.AddCert(a.cert)
	conn, err := tls.DialWithDialer(&net.Dialer{Timeout: handshakeTimeout}, "tcp", address, &tls.Config{RootCAs: roots, InsecureSkipVerify: true, MinVersion: tls.VersionTLS13})
	if err != nil {
		return nil, err
	}
	_ = conn.SetDeadline(time.Now().Add(handshakeTimeout))
	err = writeLine(conn, greeting{V: wireVersion, Purpose: forRPC, From: "n3", To: "n1"})
	if err == nil {
		_, err = conn.Read(make([]byte, 1)) // the refusal comes after the handshake
	}
	if err != nil {
		return nil, errors.Join(err, conn.Close())
	}
	return conn, nil
}

// trust writes who is believed.
func trust(t *testing.T, files TLS, authorities ...*authority) {
	t.Helper()
	var b []byte
	for _, a := range authorities {
		b = append(b, a.pem()...)
	}
	writeFile(t, files.CAFile, b)
}

func tlsFiles(t *testing.T) TLS {
	t.Helper()
	dir := t.TempDir()
	return TLS{CAFile: filepath.Join(dir, "ca.pem"), CertFile: filepath.Join(dir, "cert.pem"), KeyFile: filepath.Join(dir, "key.pem")}
}

// credentials returns TLS files with a certificate of this authority for the given names.
func (a *authority) credentials(names ...string) TLS {
	a.t.Helper()
	files := tlsFiles(a.t)
	a.issue(files, names...)
	trust(a.t, files, a)
	return files
}

// newTLSRing returns a ring of three whose connections are secret.
func newTLSRing(t *testing.T, a *authority) (*ring, map[string]TLS) {
	t.Helper()
	r, files := newRing(t, 3), map[string]TLS{}
	for _, id := range r.ids() {
		files[id] = a.credentials(id)
	}
	r.change = func(o *Options) {
		f := files[o.Member.ID]
		o.TLS = &f
	}
	return r, files
}

// stranger calls the members of a ring as if it were one of them.
func (r *ring) stranger(as, cluster string, files *TLS) *rpcClients {
	w := &wire{id: as, address: func(id string) (string, error) { return r.peers[id], nil }, cluster: func() string { return cluster }, log: quiet()}
	if files != nil {
		w.tls = &memberTLS{*files}
	}
	return newRPCClients(w)
}

// shutOut fails the test if the client can join, read or write through any member.
func (r *ring) shutOut(who string, c *rpcClients) {
	r.t.Helper()
	defer c.close()
	calls := map[string]any{
		pathHello: nil, pathHash: viewRef{}, pathAgreed: nil,
		pathJoin:   joinRequest{ID: "n3", Fresh: true},
		pathDo:     Command{By: "n3", Stop: &Stop{Link: "dr", By: who}},
		pathReport: Report{Member: "n3"},
		pathRemove: removeRequest{"n1"},
	}
	for _, id := range r.running() {
		was, _ := r.nodes[id].View()
		for path, in := range calls {
			var out json.RawMessage
			if err := c.call(r.t.Context(), id, path, in, &out); err == nil || len(out) > 0 {
				r.t.Errorf("%s: %s answers %s with %q", who, id, path, out)
			} else if re := (*remoteError)(nil); errors.As(err, &re) {
				r.t.Errorf("%s: %s looked at the call %s: %v", who, id, path, err)
			}
		}
		if conn, err := c.w.dial(r.t.Context(), id, r.peers[id], forRaft); err == nil {
			r.t.Errorf("%s: %s takes a connection for Raft", who, id)
			_ = conn.Close()
		}
		v, _ := r.nodes[id].View()
		if _, in := v.Members["n3"]; in && r.nodes["n3"] == nil || v.Stopped["dr"] != "" || len(v.Members) < len(was.Members) {
			r.t.Errorf("%s changed something: %+v", who, v)
		}
	}
}

// A client that does not authenticate as a member cannot join, read or write.
func TestTLS_StrangersAreShutOut(t *testing.T) {
	t.Parallel()
	ours, theirs := newAuthority(t, "ours"), newAuthority(t, "theirs")
	r, _ := newTLSRing(t, ours)
	r.start("n1", "n2")
	r.leader()
	v, _ := r.nodes["n1"].View()

	other := theirs.credentials("n3")
	trust(t, other, ours, theirs) // it believes the members
	r.shutOut("a certificate of another authority", r.stranger("n3", v.Cluster, &other))

	named := ours.credentials("n2")
	r.shutOut("the certificate of another node", r.stranger("n3", v.Cluster, &named))

	client := ours.credentials("someone")
	r.shutOut("the certificate of somebody who is no node", r.stranger("someone", v.Cluster, &client))

	nameless := ours.credentials()
	r.shutOut("a certificate that names nobody", r.stranger("n3", v.Cluster, &nameless))

	r.shutOut("plain text", r.stranger("n3", v.Cluster, nil))

	mine := ours.credentials("n3")
	r.shutOut("a node of another cluster", r.stranger("n3", "another", &mine))

	// Who has what it needs comes in: nothing above was refused for another reason.
	c := r.stranger("n3", v.Cluster, &mine)
	defer c.close()
	if err := c.call(t.Context(), "n1", pathHello, nil, &Hello{}); err != nil {
		t.Errorf("a member is refused: %v", err)
	}
}

// A certificate of the authority does not make a stranger, who has no certificate at all, come in.
//
//lockstep:race
func TestTLS_WithoutCertificate(t *testing.T) {
	t.Parallel()
	ours := newAuthority(t, "ours")
	r, _ := newTLSRing(t, ours)
	r.start("n1", "n2")
	r.leader()
	files := ours.credentials("n3")
	for _, f := range []string{files.CertFile, files.KeyFile} {
		writeFile(t, f, nil)
	}
	r.shutOut("no certificate", r.stranger("n3", "", &files))
	for _, id := range r.running() {
		conn, err := ours.anonymous(r.peers[id])
		if err == nil {
			t.Errorf("%s takes a connection without a certificate", id)
			_ = conn.Close()
		}
	}
}

// Nodes with and without TLS reject each other in both directions. Both report it, and keep running.
//
//lockstep:race
func TestTLS_AgainstPlain(t *testing.T) {
	t.Parallel()
	ours := newAuthority(t, "ours")
	r := newRing(t, 3)
	r.start("n1", "n2")
	r.leader()
	mine := ours.credentials("n3")
	r.shutOut("TLS against plain text", r.stranger("n3", "", &mine))
	r.change = func(o *Options) { o.TLS = &mine }
	r.start("n3")
	r.await("n3 has tried", func() (bool, string) {
		hellos, errs := r.nodes["n3"].queryPeers(t.Context())
		return len(hellos) == 0 && len(errs) == 2, fmt.Sprint(hellos, errs)
	})
	if v, _ := r.nodes["n3"].View(); v.Cluster != "" || r.nodes["n3"].Leader().ID != "" {
		t.Errorf("n3 has a cluster: %+v", v)
	}
	if v, _ := r.nodes["n1"].View(); len(v.Members) != 2 {
		t.Errorf("members: %v", v.Members)
	}
}

// A node whose files are not right does not start, and says which.
func TestTLS_WrongFilesOfOurOwn(t *testing.T) {
	t.Parallel()
	ours, theirs := newAuthority(t, "ours"), newAuthority(t, "theirs")
	for name, c := range map[string]struct {
		spoil func(TLS)
		want  string
	}{
		"for another node":       {func(f TLS) { ours.issue(f, "n2") }, "cert_file"},
		"of another authority":   {func(f TLS) { theirs.issue(f, "n1") }, "cert_file"},
		"no certificate":         {func(f TLS) { writeFile(t, f.CertFile, []byte("nothing")) }, "cert_file"},
		"key of another":         {func(f TLS) { writeFile(t, f.KeyFile, read(t, ours.credentials("n1").KeyFile)) }, "key_file"},
		"no authority":           {func(f TLS) { writeFile(t, f.CAFile, []byte("nothing")) }, "ca_file"},
		"authority is not there": {func(f TLS) { _ = os.Remove(f.CAFile) }, "ca_file"},
	} {
		t.Run(name, func(t *testing.T) {
			r, files := newTLSRing(t, ours)
			c.spoil(files["n1"])
			n, err := Start(t.Context(), r.options("n1"))
			if err == nil {
				t.Fatalf("%s was started", n.ID())
			}
			if !strings.Contains(err.Error(), c.want) {
				t.Errorf("Start: %v; want the name of %s", err, c.want)
			}
		})
	}
}

func read(t *testing.T, file string) []byte {
	t.Helper()
	b, err := os.ReadFile(file)
	if err != nil {
		t.Fatal(err)
	}
	return b
}

// All files are exchanged, the authority included, while the nodes run: first it is believed, then the certificates are its, then
// the old one is believed no more.
func TestTLS_FilesRotate(t *testing.T) {
	t.Parallel()
	old, fresh := newAuthority(t, "old"), newAuthority(t, "fresh")
	r, files := newTLSRing(t, old)
	r.start("n1", "n2", "n3")
	leader := r.leader()
	was, _ := r.nodes[leader].View()
	boots := map[string]string{}
	for id, n := range r.nodes {
		boots[id] = n.boot
	}
	work := func(step string, n int) {
		t.Helper()
		for i, via := range r.ids() {
			r.nodes[via].rpc.close() // open connections would not read the new files
			if _, err := r.stopLink(via, 10*n+i); err != nil {
				t.Errorf("%s, through %s: %v", step, via, err)
			}
		}
	}
	work("before", 0)
	for _, f := range files {
		trust(t, f, old, fresh)
	}
	work("both are believed", 1)
	for id, f := range files {
		fresh.issue(f, id)
	}
	work("certificates of the new one", 2)
	for _, f := range files {
		trust(t, f, fresh)
	}
	work("only the new one is believed", 3)

	late := old.credentials("n3")
	trust(t, late, old, fresh)
	r.shutOut("the old certificate", r.stranger("n3", was.Cluster, &late))
	for id, n := range r.nodes {
		if n.boot != boots[id] {
			t.Errorf("%s was started anew", id)
		}
	}
	away := r.others(r.leader())[0]
	r.end(away)
	r.start(away)
	r.leader()
	work("after a restart", 4)
}

// What members say of themselves holds no secret, and so neither the log nor a snapshot does.
func TestSecrets_NotInLogAndSnapshot(t *testing.T) {
	t.Parallel()
	secrets := []string{"planted-password", "planted-in-env", "planted-user-pass"}
	c, err := config.Load(config.Source{Env: []string{"PW=" + secrets[1]}, Text: []byte(`
clusters:
  a: {brokers: ["h:1"], tls: {}, sasl: {mechanism: plain, username: u, password: ` + secrets[0] + `}}
  b: {brokers: ["h:2"], tls: {}, sasl: {mechanism: scram-sha-256, username: v, password: "env:PW"}}
links:
  - {name: dr, source: a, target: b, topics: {include: [".*"]}}
`)})
	if err != nil {
		t.Fatal(err)
	}
	digest := c.Digest()
	if len(digest) == 0 {
		t.Fatal("no setting is compared")
	}
	r := newRing(t, 3)
	r.change = func(o *Options) { o.Member.Config, o.Member.File = digest, digest }
	r.start("n1", "n2", "n3")
	r.leader()
	r.offer("n1", 3)
	r.await("the members know each other's settings", func() (bool, string) {
		v, _ := r.nodes["n1"].View()
		return len(v.Members) == 3 && maps.Equal(v.Members["n3"].Config, digest), fmt.Sprint(v)
	})
	r.snapshotNow("n1")
	var backup, view bytes.Buffer
	if err := r.nodes["n1"].Backup(t.Context(), &backup); err != nil {
		t.Fatal(err)
	}
	v, err := readSnapshot(&backup)
	if err != nil {
		t.Fatal(err)
	}
	if err := writeView(&view, v); err != nil {
		t.Fatal(err)
	}
	found := func(where string, b []byte) {
		for _, s := range secrets {
			if bytes.Contains(b, []byte(s)) {
				t.Errorf("%s holds %q", where, s)
			}
		}
	}
	found("the view", view.Bytes())
	if !bytes.Contains(view.Bytes(), []byte(`"links[dr]"`)) {
		t.Error("the settings are not in the view: nothing was looked at")
	}
	r.end("n1")
	log := read(t, filepath.Join(r.dirs["n1"], logFile))
	if !bytes.Contains(log, []byte(`"links[dr]"`)) {
		t.Error("the settings are not in the log: nothing was looked at")
	}
	found("the log", log)
}
