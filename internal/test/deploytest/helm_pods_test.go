package deploytest

import (
	"cmp"
	"crypto/tls"
	"crypto/x509"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/compose-spec/compose-go/v2/types"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
	"go.yaml.in/yaml/v3"

	"lockstep/internal/test/kafkatest"
)

// files are the data of a Secret or ConfigMap.
type files = map[string]string

// guideSecrets returns the Secrets that the guide's commands create.
func guideSecrets(t *testing.T, lockstep string) map[string]files {
	t.Helper()
	dir, secrets := t.TempDir(), map[string]files{}
	for line := range strings.Lines(guideBlocks(t, "Install", "sh")[1]) {
		switch w := strings.Fields(strings.ReplaceAll(line, " keys", " "+dir+"/keys")); {
		case strings.HasPrefix(line, "lockstep "):
			_, err := runProgram(t, "", lockstep, w[1:]...)
			must(t, err)
		case strings.Contains(line, " create secret tls ") && w[7] == "--cert" && w[9] == "--key":
			secrets[w[6]] = files{"tls.crt": readFile(t, w[8]), "tls.key": readFile(t, w[10])}
		case strings.Contains(line, " create secret generic ") && w[7] == "--from-file":
			entries, err := os.ReadDir(w[8])
			must(t, err)
			secrets[w[6]] = files{}
			for _, e := range entries {
				secrets[w[6]][e.Name()] = readFile(t, filepath.Join(w[8], e.Name()))
			}
		}
	}
	return secrets
}

// projectFiles writes a volume as the kubelet does: each file links into ..data, which is replaced atomically.
func projectFiles(t *testing.T, dir string, data files) {
	t.Helper()
	must(t, os.MkdirAll(dir, 0o700))
	version, err := os.MkdirTemp(dir, "..version")
	must(t, err)
	must(t, os.Chmod(version, 0o755|os.ModeSetgid)) // the files get the volume's group
	for name, text := range data {
		must(t, os.WriteFile(filepath.Join(version, name), []byte(text), 0o440))
		if err := os.Symlink("..data/"+name, filepath.Join(dir, name)); !os.IsExist(err) {
			must(t, err)
		}
	}
	must(t, os.Symlink(filepath.Base(version), dir+"/..data_tmp"))
	must(t, os.Rename(dir+"/..data_tmp", dir+"/..data"))
}

// release does for the rendered chart what the StatefulSet controller and the kubelet do, with processes on loopback.
type release struct {
	t        *testing.T
	src, dst *kafkatest.Cluster
	img      image
	rootfs   string
	net      *network
	secrets  map[string]files
	client   *http.Client // trusts the API's certificate for the Service's name

	rendered manifests
	set      statefulSet
	pods     []*pod
	claims   [3]string // the data directories, which outlast the pods
	replaced func()    // if set, runs after each pod of a rolling update is ready
}

// pod is one process of the StatefulSet.
type pod struct {
	*container
	name     string
	spec     podSpec
	template string // that it was created from
}

// newRelease starts brokers with the logins of the guide's values and the ACLs of its KafkaUser, and makes the Secrets that Strimzi would.
func newRelease(t *testing.T) *release {
	t.Helper()
	brokers := kafkatest.StartAll(t,
		kafkatest.Options{Authorizer: true, Security: kafkatest.Security{TLS: true, SASL: "SCRAM-SHA-512", Users: map[string]string{"primary-user": "generated"}}},
		kafkatest.Options{Authorizer: true, Security: kafkatest.Security{MutualTLS: true}})
	r := &release{t: t, src: brokers[0], dst: brokers[1], img: dockerfile(t)}
	grantKafkaUser(t, r.src, "User:primary-user")
	grantKafkaUser(t, r.dst, "User:CN=client")
	r.rootfs = buildImage(t, r.img, root)
	r.secrets = guideSecrets(t, filepath.Join(r.rootfs, r.img.entrypoint[0]))
	r.secrets["primary-cluster-ca-cert"] = files{"ca.crt": readFile(t, r.src.Certs().CAFile)}
	r.secrets["primary-user"] = files{"password": "generated"}
	r.secrets["backup-cluster-ca-cert"] = files{"ca.crt": readFile(t, r.dst.Certs().CAFile)}
	r.secrets["backup-user"] = files{"user.crt": readFile(t, r.dst.Certs().CertFile), "user.key": readFile(t, r.dst.Certs().KeyFile)}
	hosts := &types.Project{Services: types.Services{"primary-kafka-bootstrap": {}, "backup-kafka-bootstrap": {}}}
	for i := range r.claims {
		r.claims[i] = t.TempDir()
		hosts.Services[fmt.Sprintf("lockstep-%d.lockstep-nodes.%s.svc", i, namespace)] = types.ServiceConfig{}
	}
	r.net = newNetwork(t, hosts, map[string]string{"primary-kafka-bootstrap:9093": r.src.Brokers()[0], "backup-kafka-bootstrap:9093": r.dst.Brokers()[0]})
	roots := x509.NewCertPool()
	roots.AppendCertsFromPEM([]byte(r.secrets["lockstep-tls"]["tls.crt"]))
	r.client = &http.Client{Transport: &http.Transport{DisableKeepAlives: true, TLSClientConfig: &tls.Config{RootCAs: roots, ServerName: serviceHost}}}
	return r
}

// grantKafkaUser creates the ACLs of the guide's KafkaUser, as Strimzi's User Operator would.
func grantKafkaUser(t *testing.T, c *kafkatest.Cluster, principal string) {
	t.Helper()
	var user struct {
		Spec struct {
			Authorization struct {
				ACLs []struct {
					Resource struct {
						Type    kmsg.ACLResourceType
						Name    string
						Pattern string `yaml:"patternType"`
					}
					Operations []kmsg.ACLOperation
				}
			}
		}
	}
	must(t, yaml.Unmarshal([]byte(guideBlocks(t, "Strimzi", "yaml")[0]), &user))
	patterns := map[string]kmsg.ACLResourcePatternType{"": kmsg.ACLResourcePatternTypeLiteral, "literal": kmsg.ACLResourcePatternTypeLiteral,
		"prefix": kmsg.ACLResourcePatternTypePrefixed}
	req := kmsg.NewPtrCreateACLsRequest()
	for _, acl := range user.Spec.Authorization.ACLs {
		for _, op := range acl.Operations {
			req.Creations = append(req.Creations, kmsg.CreateACLsRequestCreation{ResourceType: acl.Resource.Type, ResourceName: cmp.Or(acl.Resource.Name, "kafka-cluster"),
				ResourcePatternType: patterns[acl.Resource.Pattern], Principal: principal, Host: "*", Operation: op, PermissionType: kmsg.ACLPermissionTypeAllow})
		}
	}
	resp, err := req.RequestWith(t.Context(), c.Admin())
	must(t, err)
	for _, result := range resp.Results {
		must(t, kerr.ErrorForCode(result.ErrorCode))
	}
	kafkatest.AwaitApplied(t, c)
}

const serviceHost = "lockstep." + namespace + ".svc"

// apply is helm install or upgrade. It scales in parallel, replaces outdated pods one at a time from the last, and
// returns when all are ready.
func (r *release) apply(values ...string) {
	r.t.Helper()
	r.rendered = render(r.t, append(values, "startupWaitSeconds: 0")...) // the test on a real control plane has that wait
	r.set = object[statefulSet](r.t, r.rendered, "StatefulSet/lockstep")
	for len(r.pods) > r.set.Spec.Replicas {
		r.pods[len(r.pods)-1].stop()
		r.pods = r.pods[:len(r.pods)-1]
	}
	for _, p := range r.pods {
		r.project(p)
	}
	for len(r.pods) < r.set.Spec.Replicas {
		r.pods = append(r.pods, nil)
		r.create(len(r.pods) - 1)
	}
	for i := len(r.pods) - 1; i >= 0; i-- {
		if r.pods[i].template != r.rendered.podTemplate(r.t) {
			r.pods[i].stop()
			r.create(i)
			if r.pods[i].awaitReady(); r.replaced != nil {
				r.replaced()
			}
		}
	}
	r.awaitReady()
}

func (r *release) awaitReady() {
	r.t.Helper()
	for _, p := range r.pods {
		p.awaitReady()
	}
}

// create starts pod i from the current template, with its claim.
func (r *release) create(i int) {
	r.t.Helper()
	p := &pod{name: fmt.Sprint("lockstep-", i), spec: r.set.Spec.Template.Spec, template: r.rendered.podTemplate(r.t)}
	c, grace := p.spec.Containers[0], types.Duration(time.Duration(p.spec.Grace)*time.Second)
	s := types.ServiceConfig{Name: fmt.Sprintf("%s.%s.%s.svc", p.name, r.set.Spec.ServiceName, namespace)}
	s.Command, s.StopGracePeriod, s.Environment = c.Args, &grace, types.MappingWithEquals{}
	for _, e := range c.Env {
		if e.From.Field.Path == "metadata.name" {
			e.Value = p.name
		}
		s.Environment[e.Name] = &e.Value
	}
	s.Volumes = []types.ServiceVolumeConfig{{Target: "/secrets"}, {Target: p.mountPath(r.t, "config")}, {Target: p.mountPath(r.t, "data")}}
	img := r.img
	img.workdir = c.WorkingDir
	p.container = newContainer(r.t, s, img, r.rootfs, r.net)
	data := filepath.Join(p.dir, p.mountPath(r.t, "data"))
	must(r.t, os.Remove(data))
	must(r.t, os.Symlink(r.claims[i], data))
	r.project(p)
	p.staysHere()
	p.start()
	r.pods[i] = p
}

// project updates the ConfigMap and Secrets that a pod mounts.
func (r *release) project(p *pod) {
	r.t.Helper()
	for _, v := range p.spec.Volumes {
		if v.EmptyDir != nil {
			continue
		}
		data := r.secrets[v.Secret.Name]
		if v.ConfigMap.Name != "" {
			data = r.rendered.configMap(r.t, v.ConfigMap.Name)
			for name, text := range data {
				data[name] = p.here(text)
			}
		}
		if data == nil {
			r.t.Fatalf("%s mounts the Secret %s, which does not exist", p.name, v.Secret.Name)
		}
		projectFiles(r.t, filepath.Join(p.dir, p.mountPath(r.t, v.Name)), data)
	}
}

// loseVolumes kills these pods together, and starts them with empty claims.
func (r *release) loseVolumes(pods ...int) {
	r.t.Helper()
	for _, i := range pods {
		r.pods[i].kill()
	}
	for _, i := range pods {
		r.claims[i] = r.t.TempDir()
		r.create(i)
	}
}

func (p *pod) mountPath(t *testing.T, volume string) string {
	t.Helper()
	for _, m := range p.spec.Containers[0].Mounts {
		if m.Name == volume {
			return m.Path
		}
	}
	t.Fatalf("the volume %s is not mounted", volume)
	return ""
}

func (p *pod) address(port string) string {
	return p.net.place(fmt.Sprintf("%s:%d", p.service.Name, p.spec.Containers[0].port(port)))
}

// passes runs a probe.
func (p *pod) passes(probe probe) (bool, string) {
	p.t.Helper()
	code, body := send(p.t, http.DefaultClient, http.MethodGet, "http://"+p.address(probe.Get.Port)+probe.Get.Path, "", "")
	return code == http.StatusOK, fmt.Sprintf("%s of %s: %d %s", probe.Get.Path, p.name, code, body)
}

// awaitReady waits for the startup probe, after which the other two must pass.
func (p *pod) awaitReady() {
	p.t.Helper()
	kafkatest.Eventually(p.t, readyIn, func() (bool, string) {
		if p.ended() {
			p.t.Fatalf("%s exited with code %d", p.name, p.cmd.ProcessState.ExitCode())
		}
		return p.passes(p.spec.Containers[0].Startup)
	})
	p.mustStayInService()
}

func (p *pod) mustStayInService() {
	p.t.Helper()
	for _, probe := range []probe{p.spec.Containers[0].Readiness, p.spec.Containers[0].Liveness} {
		if ok, why := p.passes(probe); !ok {
			p.t.Fatal(why)
		}
	}
}

// call sends a request that the Service has routed to p, with the token of a role, or none.
func (r *release) call(p *pod, role, method, route, body string) (int, string) {
	r.t.Helper()
	return send(r.t, r.client, method, "https://"+p.address("https")+route, strings.TrimSpace(r.secrets["lockstep-keys"][role+".token"]), body)
}

// send returns status 0 and the error if there is no response.
func send(t *testing.T, client *http.Client, method, url, token, body string) (int, string) {
	t.Helper()
	req, err := http.NewRequestWithContext(t.Context(), method, url, strings.NewReader(body))
	must(t, err)
	req.Host = serviceHost + ":7480"
	req.Header.Set("Content-Type", "application/json")
	if token != "" {
		req.Header.Set("Authorization", "Bearer "+token)
	}
	resp, err := client.Do(req)
	if err != nil {
		return 0, err.Error()
	}
	defer resp.Body.Close()
	text, err := io.ReadAll(resp.Body)
	if err != nil {
		return 0, err.Error()
	}
	return resp.StatusCode, string(text)
}

// nodeStatus is what the tests read of GET /api/v1/status.
type nodeStatus struct {
	Links []struct {
		State string
		Term  uint64
		Lanes struct {
			Total   int
			ByState map[string]int `json:"by_state"`
		}
	}
	Cluster struct {
		ID, Leader string
		Members    []memberStatus
	}
}

type memberStatus struct {
	State string
	Voter bool
	Lanes int
}

// awaitStatus polls p until its status is as wanted, and returns it.
func (r *release) awaitStatus(p *pod, wanted func(nodeStatus) bool) (s nodeStatus) {
	r.t.Helper()
	kafkatest.Eventually(r.t, patience, func() (bool, string) {
		code, body := r.call(p, "viewer", http.MethodGet, "/api/v1/status", "")
		s = nodeStatus{}
		return code == http.StatusOK && json.Unmarshal([]byte(body), &s) == nil && len(s.Links) > 0 && wanted(s), body
	})
	return s
}
