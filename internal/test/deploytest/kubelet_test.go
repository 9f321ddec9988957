package deploytest

import (
	"encoding/base64"
	"fmt"
	"maps"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"time"

	"github.com/compose-spec/compose-go/v2/types"
)

// kubelet stands in for the real one: it runs the API server's pods under runc, probes them and reports their readiness. The pods
// share this machine's loopback, so their files get other addresses. It acts only while the test calls sync.
type kubelet struct {
	*release
	api     *controlPlane
	runc    runc
	volumes string                   // holds the claims, which outlast the pods
	running map[string]*runningPod   // by name
	history []*runningPod            // in the order of their creation
	rewrite *strings.Replacer        // applies to ConfigMaps, after the addresses
	crashes map[string]time.Duration // by image: how long after its join a container is killed
}

type podObject struct {
	Metadata struct {
		Name    string
		Deleted string `yaml:"deletionTimestamp"`
	}
	Spec podSpec
}

type runningPod struct {
	pod
	dir      string
	process  *runcContainer
	files    map[string]files // by volume
	restarts int

	started, ready   bool      // its startup probe has passed; what was last reported
	joined, stopping time.Time // when its container was first seen in the cluster; when its deletion was seen
	wasReady         bool
}

// sync makes one pass over the pods.
func (k *kubelet) sync() {
	k.t.Helper()
	for _, o := range getResource[struct{ Items []podObject }](k.api, "pods").Items {
		name := o.Metadata.Name
		switch p := k.running[name]; {
		case o.Spec.Node == "": // the API server gives only a scheduled pod its grace period
			k.api.request(http.MethodPost, "pods/"+name+"/binding", fmt.Sprintf(`{"metadata":{"name":%q},"target":{"name":"node"}}`, name))
		case p == nil:
			k.admit(o)
		case o.Metadata.Deleted != "":
			k.terminate(p)
		case p.process.exited():
			if _, crashes := k.crashes[p.spec.Containers[0].Image]; !crashes {
				k.t.Fatalf("the container of %s exited", name)
			}
			p.restarts++
			k.start(p)
		default:
			k.mount(p)
			k.probe(p)
		}
	}
}

func (k *kubelet) admit(o podObject) {
	k.t.Helper()
	host := types.ServiceConfig{Name: o.Metadata.Name + ".lockstep-nodes." + namespace + ".svc"}
	p := &runningPod{dir: k.t.TempDir(), files: map[string]files{},
		pod: pod{name: o.Metadata.Name, spec: o.Spec, container: &container{t: k.t, service: host, net: k.net}}}
	k.running[p.name], k.history = p, append(k.history, p)
	k.mount(p)
	k.start(p)
}

func (k *kubelet) start(p *runningPod) {
	k.t.Helper()
	c := p.spec.Containers[0]
	env := []string{"PATH=" + k.img.path, "AWS_EC2_METADATA_DISABLED=true"}
	for _, e := range c.Env {
		if e.From.Field.Path == "metadata.name" {
			e.Value = p.name
		} else if from := e.From.Secret; from.Name != "" {
			e.Value = k.secret(from.Name)[from.Key]
		}
		env = append(env, e.Name+"="+e.Value)
	}
	p.started, p.joined = false, time.Time{}
	k.report(p, false)
	p.process = k.runc.start(k.t, p.name, p.dir, containerConfig(k.rootfs, k.img, p.spec, env, func(volume string) string { return k.source(p, volume) }))
}

// source returns the directory of a pod's volume.
func (k *kubelet) source(p *runningPod, volume string) string {
	if volume == "data" {
		return filepath.Join(k.volumes, p.name)
	}
	return filepath.Join(p.dir, volume)
}

// mount creates a pod's volumes, and updates those whose ConfigMap has changed.
func (k *kubelet) mount(p *runningPod) {
	k.t.Helper()
	for _, v := range p.spec.Volumes {
		data, known := p.files[v.Name]
		if v.ConfigMap.Name != "" {
			data = getResource[struct{ Data files }](k.api, "configmaps/"+v.ConfigMap.Name).Data
			for name, text := range data {
				data[name] = k.rewrite.Replace(k.net.rewrite(p.service.Name, text))
			}
		} else if v.Secret.Name != "" && !known {
			data = k.secret(v.Secret.Name)
		}
		if known && maps.Equal(data, p.files[v.Name]) {
			continue
		}
		p.files[v.Name] = data
		dir := k.source(p, v.Name)
		must(k.t, os.MkdirAll(dir, 0o700))
		must(k.t, os.Chown(dir, 0, p.spec.Security.FSGroup))
		must(k.t, os.Chmod(dir, 0o770|os.ModeSetgid)) // new files get the group
		if data != nil {
			projectFiles(k.t, dir, data)
		}
	}
}

func (k *kubelet) secret(name string) files {
	k.t.Helper()
	data := getResource[struct{ Data files }](k.api, "secrets/"+name).Data
	for key, text := range data {
		value, err := base64.StdEncoding.DecodeString(text)
		must(k.t, err)
		data[key] = string(value)
	}
	return data
}

func (k *kubelet) probe(p *runningPod) {
	k.t.Helper()
	c := p.spec.Containers[0]
	if p.joined.IsZero() {
		before := time.Now()
		if code, _ := p.get("/readyz?only=cluster"); code == http.StatusOK {
			p.joined = before
		}
		return
	}
	if after, ok := k.crashes[c.Image]; ok && time.Since(p.joined) > after {
		p.process.signal(k.t, syscall.SIGKILL)
		return
	}
	if !p.started {
		p.started, _ = p.passes(c.Startup)
	}
	if ready, _ := p.passes(c.Readiness); p.started && ready != p.ready {
		k.report(p, ready)
	}
}

func (k *kubelet) report(p *runningPod, ready bool) {
	k.t.Helper()
	p.ready, p.wasReady = ready, p.wasReady || ready
	k.api.request(http.MethodPatch, "pods/"+p.name+"/status", fmt.Sprintf(`{"status":{"phase":"Running","conditions":[{"type":"Ready","status":%q,"lastTransitionTime":%q}]}}`,
		map[bool]string{true: "True", false: "False"}[ready], time.Now().UTC().Format(time.RFC3339)))
}

// terminate sends SIGTERM, and removes the pod once its container has exited.
func (k *kubelet) terminate(p *runningPod) {
	k.t.Helper()
	switch {
	case p.stopping.IsZero():
		p.stopping = time.Now()
		p.process.signal(k.t, syscall.SIGTERM)
	case p.process.exited():
		k.api.request(http.MethodDelete, "pods/"+p.name, `{"gracePeriodSeconds":0}`)
		delete(k.running, p.name)
	case time.Since(p.stopping) > time.Duration(p.spec.Grace)*time.Second:
		k.t.Fatalf("%s did not stop within its grace period", p.name)
	}
}
