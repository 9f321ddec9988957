package deploytest

import (
	"encoding/json"
	"fmt"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"runtime"
	"slices"
	"strings"
	"testing"
	"time"

	"lockstep/internal/test/kafkatest"
	"lockstep/internal/test/storetest"
)

// kubectlScript sends kubectl exec to runc, since there is no kubelet to serve it.
const kubectlScript = `#!/bin/sh
[ "$3" = exec ] || exec "$KUBECTL" "$@"
shift 3
terminal=
[ "$1" != -it ] || { terminal=--tty; shift; }
[ "$1" != -i ] || shift
pod=$1
shift 2
exec "$RUNC" --root "$RUNC_STATE" exec $terminal "$pod" "$@"
`

// guideUser follows docs/kubernetes.md in a directory that has a copy of the chart.
type guideUser struct {
	*kubelet
	dir string
	env []string
}

func newGuideUser(t *testing.T) *guideUser {
	t.Helper()
	if runtime.GOOS != "linux" || os.Geteuid() != 0 {
		kafkatest.CannotRun(t, "needs Linux and root for runc: sudo -E make e2e PART=platform")
	}
	kafkatest.RequireTool(t, "helm")
	kafkatest.RequireTool(t, "script")
	k := &kubelet{api: startControlPlane(t), runc: runc{kafkatest.CondaProgram(t, "runc=1.4.1", "runc"), t.TempDir()}, release: newRelease(t),
		volumes: t.TempDir(), running: map[string]*runningPod{}, rewrite: strings.NewReplacer()}
	must(t, os.Chmod(k.rootfs, 0o755))
	u, bin := &guideUser{kubelet: k, dir: t.TempDir()}, t.TempDir()
	must(t, os.CopyFS(filepath.Join(u.dir, "deploy/helm"), os.DirFS(chartDir)))
	must(t, os.WriteFile(filepath.Join(bin, "kubectl"), []byte(kubectlScript), 0o700))
	u.env = []string{"PATH=" + bin + ":" + filepath.Join(k.rootfs, k.img.path) + ":" + os.Getenv("PATH"), "HOME=" + u.dir, "KUBECONFIG=" + k.api.kubeconfig,
		"KUBECTL=" + kafkatest.CondaProgram(t, "kubernetes-client="+kubernetesVersion(), "kubectl"), "RUNC=" + k.runc.program, "RUNC_STATE=" + k.runc.state}
	return u
}

func (u *guideUser) save(name, text string) {
	u.t.Helper()
	must(u.t, os.WriteFile(filepath.Join(u.dir, name), []byte(text), 0o600))
}

// run gives each line to a shell, and returns the output of all. A line with -it gets a terminal, and a yes to its prompt.
func (u *guideUser) run(lines string) (output string) {
	u.t.Helper()
	for line := range strings.Lines(lines) {
		cmd, start := exec.CommandContext(u.t.Context(), "sh", "-c", line), time.Now()
		if strings.Contains(line, " -it ") {
			cmd = exec.CommandContext(u.t.Context(), "script", "--quiet", "--return", "--command", line, os.DevNull)
			cmd.Stdin = strings.NewReader("y\n")
		}
		log, err := os.CreateTemp(u.dir, "output")
		must(u.t, err)
		cmd.Dir, cmd.Env, cmd.Stdout, cmd.Stderr, cmd.SysProcAttr = u.dir, u.env, log, log, childAttr()
		must(u.t, cmd.Start())
		done := make(chan error, 1)
		go func() { done <- cmd.Wait() }()
		u.await(func() (bool, string) { return len(done) > 0, line + lastLines(u.t, log.Name()) })
		must(u.t, log.Close())
		text := readFile(u.t, log.Name())
		if err := <-done; err != nil {
			u.t.Fatalf("%s: %v\n%s", line, err, text)
		}
		u.t.Logf("%s (%.0f s)\n%s", strings.TrimSpace(line), time.Since(start).Seconds(), regexp.MustCompile(`(?m)^\S{32,}$`).ReplaceAllString(text, "TOKEN"))
		output += text
	}
	return output
}

// follow runs the last block of commands in a section of the guide.
func (u *guideUser) follow(heading string) string {
	u.t.Helper()
	blocks := guideBlocks(u.t, heading, "sh")
	return u.run(blocks[len(blocks)-1])
}

// await keeps the pods running until a condition holds.
func (u *guideUser) await(condition func() (bool, string)) {
	u.t.Helper()
	var next time.Time
	kafkatest.Eventually(u.t, readyIn, func() (bool, string) {
		if time.Now().After(next) {
			if code, _ := u.api.send(http.MethodGet, "/api/v1/namespaces/"+namespace, ""); code == http.StatusOK {
				u.sync()
			}
			next = time.Now().Add(300 * time.Millisecond)
		}
		return condition()
	})
}

// awaitOutput repeats a command of Lockstep in a pod until its output matches.
func (u *guideUser) awaitOutput(command, pattern string) {
	u.t.Helper()
	u.await(func() (bool, string) {
		out, _ := exec.CommandContext(u.t.Context(), u.runc.program, append([]string{"--root", u.runc.state, "exec", "lockstep-0", "lockstep"}, strings.Fields(command)...)...).CombinedOutput()
		return regexp.MustCompile(pattern).Match(out), string(out)
	})
}

func (u *guideUser) install() {
	t := u.t
	u.save("my-values.yaml", guideBlocks(t, "Install", "yaml")[0])
	notes := u.runInstall()
	for _, m := range regexp.MustCompile(`(?m)^  (kubectl .*)$`).FindAllStringSubmatch(notes, -1) {
		switch line := m[1]; {
		case strings.Contains(line, " port-forward service/lockstep 7480:7480"): // needs a kubelet
		case strings.Contains(line, " get secret "):
			if token := u.run(line); token != u.secrets["lockstep-keys"]["admin.token"] {
				t.Errorf("%s does not print the admin's token", line)
			}
		case strings.Contains(line, " status") && strings.Contains(line, " exec "):
			if out := u.run(line); !strings.Contains(out, "3 of 3 nodes alive") {
				t.Errorf("the service did not respond: %s", out)
			}
		default:
			u.run(line)
		}
	}
	if len(u.running) != 3 || !u.running["lockstep-0"].ready {
		t.Fatalf("the commands of these notes did not wait for three pods:\n%s", notes)
	}
	u.save("ingress.yaml", guideBlocks(t, "Ingress", "yaml")[0])
	u.run("kubectl apply --validate=strict -f ingress.yaml")
}

// runInstall runs the guide's commands. After the first, it enforces Pod Security and creates the Secrets that Strimzi would.
func (u *guideUser) runInstall() string {
	first, rest, _ := strings.Cut(guideBlocks(u.t, "Install", "sh")[1], "\n")
	u.run(first + "\nkubectl label namespace kafka pod-security.kubernetes.io/enforce=restricted")
	for name, data := range u.secrets {
		if !strings.HasPrefix(name, "lockstep-") {
			text, err := json.Marshal(data)
			must(u.t, err)
			u.api.request(http.MethodPost, "secrets", fmt.Sprintf(`{"metadata":{"name":%q},"stringData":%s}`, name, text))
		}
	}
	notes := u.run(rest)
	u.secrets["lockstep-keys"] = u.secret("lockstep-keys")
	return notes
}

// addArchive is a rolling update, of which each step must wait for the pod before.
func (u *guideUser) addArchive(store *storetest.MinIO) {
	t := u.t
	u.rewrite = strings.NewReplacer("s3://bucket/kafka", store.URL("kafka"))
	u.save("archive-values.yaml", guideBlocks(t, "Add an archive", "yaml")[0])
	u.save("s3.env", strings.Join(store.Env()[:2], "\n"))
	old := slices.Clone(u.history)
	u.follow("Add an archive")
	if len(u.history) != 6 {
		t.Fatalf("the update made %d pods, want 3", len(u.history)-3)
	}
	for _, p := range u.history[3:5] {
		next := old[slices.IndexFunc(old, func(o *runningPod) bool { return o.name[len(o.name)-1] == p.name[len(p.name)-1]-1 })]
		waited := next.stopping.Sub(p.joined)
		if t.Logf("%s was stopped %.1f s after %s had joined", next.name, waited.Seconds(), p.name); waited < 15*time.Second {
			t.Errorf("the update did not wait 15 s for %s", p.name)
		}
	}
	u.await(func() (bool, string) {
		_, ok := store.Objects(t)["kafka/log/000000000001"]
		return ok, "the archive has no commit"
	})
}

// upgradeToCrashingImage expects the update to stop at its first pod, and a rollback to replace that.
func (u *guideUser) upgradeToCrashingImage(topic string) {
	t := u.t
	u.crashes = map[string]time.Duration{"registry.example/lockstep:v2": 5 * time.Second}
	u.save("my-values.yaml", strings.Replace(guideBlocks(t, "Install", "yaml")[0], "tag: v1", "tag: v2", 1))
	upgrade, _, _ := strings.Cut(guideBlocks(t, "Upgrade", "sh")[0], "\n")
	before := len(u.history)
	u.run(upgrade + " -f archive-values.yaml")
	u.await(func() (bool, string) {
		if len(u.history) > before+1 {
			t.Fatalf("the update went on to %s", u.history[before+1].name)
		}
		return len(u.history) > before && u.history[before].restarts >= 2, "the new pod has not crashed twice"
	})
	if u.history[before].wasReady {
		t.Error("the crashing pod was ready")
	}
	u.follow("Roll back")
	u.copies(topic)
	if len(u.history) != before+2 {
		t.Errorf("the update and its rollback made %d pods, want 2", len(u.history)-before)
	}
}

// The steps share one release, and each starts where the last one ended.
func TestPlatform_KubernetesGuide(t *testing.T) {
	kafkatest.Long(t)
	u := newGuideUser(t)
	orders := u.topic("orders")
	u.install()
	u.copies(orders)
	commit(t, u.src, "billing", orders)
	u.follow("Run commands in a pod")
	u.addArchive(storetest.StartMinIO(t))
	u.upgradeToCrashingImage(orders)

	u.awaitOutput("failover plan dr", "safe: yes")
	u.src.Kill(t, 1)
	u.follow("Fail over")
	u.run("kubectl -n kafka exec lockstep-0 -- lockstep offsets export --link dr --all-groups > offsets.csv\n" +
		"kubectl -n kafka exec -i lockstep-0 -- lockstep offsets import --link dr - --yes < offsets.csv")
	kafkatest.Produce(t, u.dst, orders, 0, kafkatest.Records(10, 7))
	u.src.Restart(t, 1)
	uncopied := kafkatest.Produce(t, u.src, orders, 1, kafkatest.Records(30, 8))
	if plan := u.run("kubectl -n kafka exec lockstep-0 -- lockstep failback plan dr --export /tmp"); !strings.Contains(plan, "/tmp/lockstep-tail-") {
		t.Error("the plan does not export to /tmp")
	}
	u.follow("Fail back")
	var offsets, want []int64
	for line := range strings.Lines(readFile(t, filepath.Join(u.dir, "tail.jsonl"))) {
		var r struct{ Offset int64 }
		must(t, json.Unmarshal([]byte(line), &r))
		offsets = append(offsets, r.Offset)
	}
	for i := range int64(30) {
		want = append(want, uncopied+i)
	}
	if !slices.Equal(offsets, want) {
		t.Errorf("tail.jsonl has the offsets %v, want %v", offsets, want)
	}
	sameRecords := func(from, to *kafkatest.Cluster, want int) {
		t.Helper()
		u.await(func() (bool, string) {
			a, b := len(kafkatest.Read(t, from, orders, 0, true)), len(kafkatest.Read(t, to, orders, 0, true))
			return a == want && b == want, fmt.Sprintf("the clusters have %d and %d records, want %d", a, b, want)
		})
	}
	sameRecords(u.dst, u.src, 110)
	u.follow("Return to primary")
	kafkatest.Produce(t, u.src, orders, 0, kafkatest.Records(10, 9))
	sameRecords(u.src, u.dst, 120)
	u.run("kubectl -n kafka exec lockstep-0 -- lockstep verify dr\nkubectl -n kafka exec lockstep-0 -- lockstep drill run dr")
}
