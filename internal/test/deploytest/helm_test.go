package deploytest

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"maps"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"go.yaml.in/yaml/v3"

	"lockstep/internal/test/kafkatest"
)

const (
	chartDir  = root + "/deploy/helm"
	namespace = "kafka"
)

// manifests are the objects that the chart renders, by kind and name: "Service/lockstep".
type manifests struct {
	text    string
	objects map[string]*yaml.Node
}

// statefulSet is what the tests read of one.
type statefulSet struct {
	Spec struct {
		Replicas            int
		ServiceName         string `yaml:"serviceName"`
		PodManagementPolicy string `yaml:"podManagementPolicy"`
		Template            struct {
			Metadata struct{ Labels, Annotations map[string]string }
			Spec     podSpec
		}
	}
}

type podSpec struct {
	Node       string          `yaml:"nodeName"`
	Token      bool            `yaml:"automountServiceAccountToken"`
	Links      *bool           `yaml:"enableServiceLinks"`
	Grace      int             `yaml:"terminationGracePeriodSeconds"`
	Security   securityContext `yaml:"securityContext"`
	Containers []containerSpec
	Volumes    []struct {
		Name      string
		EmptyDir  *struct{}             `yaml:"emptyDir"`
		ConfigMap struct{ Name string } `yaml:"configMap"`
		Secret    struct {
			Name string      `yaml:"secretName"`
			Mode os.FileMode `yaml:"defaultMode"`
		}
	}
}

type containerSpec struct {
	Image      string
	Args       []string
	WorkingDir string `yaml:"workingDir"`
	Env        []struct {
		Name, Value string
		From        struct {
			Field struct {
				Path string `yaml:"fieldPath"`
			} `yaml:"fieldRef"`
			Secret struct{ Name, Key string } `yaml:"secretKeyRef"`
		} `yaml:"valueFrom"`
	}
	Ports []struct {
		Name   string
		Number int `yaml:"containerPort"`
	}
	Startup   probe           `yaml:"startupProbe"`
	Readiness probe           `yaml:"readinessProbe"`
	Liveness  probe           `yaml:"livenessProbe"`
	Security  securityContext `yaml:"securityContext"`
	Mounts    []struct {
		Name     string
		Path     string `yaml:"mountPath"`
		SubPath  string `yaml:"subPath"`
		ReadOnly bool   `yaml:"readOnly"`
	} `yaml:"volumeMounts"`
}

type probe struct {
	Get      struct{ Port, Path string } `yaml:"httpGet"`
	Period   int64                       `yaml:"periodSeconds"`
	Failures int64                       `yaml:"failureThreshold"`
}

type securityContext struct {
	NonRoot      bool                  `yaml:"runAsNonRoot"`
	User         int                   `yaml:"runAsUser"`
	Group        int                   `yaml:"runAsGroup"`
	FSGroup      int                   `yaml:"fsGroup"`
	Seccomp      struct{ Type string } `yaml:"seccompProfile"`
	Escalation   *bool                 `yaml:"allowPrivilegeEscalation"`
	ReadOnlyRoot bool                  `yaml:"readOnlyRootFilesystem"`
	Capabilities struct{ Drop []string }
}

type serviceObject struct {
	Metadata struct{ Labels map[string]string }
	Spec     struct {
		ClusterIP string `yaml:"clusterIP"`
		NotReady  bool   `yaml:"publishNotReadyAddresses"`
		Selector  map[string]string
		Ports     []struct {
			Name   string
			Port   int
			Target string `yaml:"targetPort"`
		}
	}
}

// port returns the number of a named port, or 0.
func (c containerSpec) port(name string) int {
	for _, p := range c.Ports {
		if p.Name == name {
			return p.Number
		}
	}
	return 0
}

// runProgram returns a tool's output. The error has all that it printed.
func runProgram(t *testing.T, stdin, name string, args ...string) (string, error) {
	t.Helper()
	kafkatest.RequireTool(t, name)
	var stdout, stderr bytes.Buffer
	cmd := exec.CommandContext(t.Context(), name, args...)
	cmd.Env = append(os.Environ(), "KUBECONFIG="+filepath.Join(t.TempDir(), "none"))
	cmd.Stdin, cmd.Stdout, cmd.Stderr = strings.NewReader(stdin), &stdout, &stderr
	if err := cmd.Run(); err != nil {
		return "", fmt.Errorf("%s: %w\n%s%s", name, err, &stdout, &stderr)
	}
	return stdout.String(), nil
}

// guideBlocks returns the blocks of code in a language that a section of the Kubernetes guide has.
func guideBlocks(t *testing.T, heading, language string) (blocks []string) {
	t.Helper()
	_, section, _ := strings.Cut(readFile(t, chartDir+"/README.md")+readFile(t, root+"/docs/kubernetes.md"), "# "+heading+"\n")
	section, _, _ = strings.Cut(section, "\n##")
	for _, rest := range strings.Split(section, "```"+language+"\n")[1:] {
		block, _, _ := strings.Cut(rest, "```")
		blocks = append(blocks, block)
	}
	if len(blocks) == 0 {
		t.Fatalf("the guide's section %q has no %s block", heading, language)
	}
	return blocks
}

// valueFlags gives Helm the guide's values, and then these.
func valueFlags(t *testing.T, values ...string) []string {
	t.Helper()
	flags, dir := []string{"--namespace", namespace, "--kube-version", "1.27.0"}, t.TempDir()
	for i, text := range append(guideBlocks(t, "Install", "yaml"), values...) {
		file := filepath.Join(dir, fmt.Sprint(i, ".yaml"))
		must(t, os.WriteFile(file, []byte(text), 0o600))
		flags = append(flags, "--values", file)
	}
	return flags
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func render(t *testing.T, values ...string) manifests {
	t.Helper()
	return renderChart(t, "lockstep", chartDir, values...)
}

func renderChart(t *testing.T, release, chart string, values ...string) manifests {
	t.Helper()
	text, err := runProgram(t, "", "helm", append([]string{"template", release, chart}, valueFlags(t, values...)...)...)
	must(t, err)
	m := manifests{text: text, objects: map[string]*yaml.Node{}}
	for d := yaml.NewDecoder(strings.NewReader(text)); ; {
		var node yaml.Node
		if err = d.Decode(&node); errors.Is(err, io.EOF) {
			return m
		}
		var head struct {
			Kind     string
			Metadata struct{ Name string }
		}
		must(t, errors.Join(err, node.Decode(&head)))
		m.objects[head.Kind+"/"+head.Metadata.Name] = &node
	}
}

func object[T any](t *testing.T, m manifests, key string) (v T) {
	t.Helper()
	if m.objects[key] == nil {
		t.Fatalf("no %s among %v", key, slices.Sorted(maps.Keys(m.objects)))
	}
	must(t, m.objects[key].Decode(&v))
	return v
}

func (m manifests) configMap(t *testing.T, name string) map[string]string {
	t.Helper()
	return object[struct{ Data map[string]string }](t, m, "ConfigMap/"+name).Data
}

// podTemplate returns the text whose change makes Kubernetes replace the pods.
func (m manifests) podTemplate(t *testing.T) string {
	t.Helper()
	s := object[struct{ Spec struct{ Template yaml.Node } }](t, m, "StatefulSet/lockstep")
	text, err := yaml.Marshal(&s.Spec.Template)
	must(t, err)
	return string(text)
}

func selects(selector, labels map[string]string) bool {
	for k, v := range selector {
		if labels[k] != v {
			return false
		}
	}
	return len(selector) > 0
}

func TestHelm_LintAndKubeconform(t *testing.T) {
	t.Parallel()
	all := readFile(t, "testdata/helm-all-values.yaml")
	for name, c := range map[string]struct{ values, kinds string }{
		"three": {"", "ConfigMap PodDisruptionBudget Service Service ServiceAccount StatefulSet"},
		"one":   {"{replicas: 1, serviceAccount: {create: false}, resources: null, affinity: {podAntiAffinity: {}}}", "ConfigMap Service Service StatefulSet"},
		"the guide's": {guideBlocks(t, "Monitor", "yaml")[0] + guideBlocks(t, "Add an archive", "yaml")[0],
			"ConfigMap ConfigMap PodDisruptionBudget PrometheusRule Service Service ServiceAccount ServiceMonitor StatefulSet"},
		"all options": {all, "ConfigMap ConfigMap PodDisruptionBudget PrometheusRule Service Service ServiceAccount ServiceMonitor StatefulSet"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			_, err := runProgram(t, "", "helm", append([]string{"lint", "--strict", chartDir}, valueFlags(t, c.values)...)...)
			must(t, err)
			m := render(t, c.values)
			var kinds []string
			for _, key := range slices.Sorted(maps.Keys(m.objects)) {
				kinds = append(kinds, filepath.Dir(key))
			}
			if got := strings.Join(kinds, " "); got != c.kinds {
				t.Errorf("renders %s, want %s", got, c.kinds)
			}
			out, err := kubeconform(t, m.text)
			must(t, err)
			if want := fmt.Sprintf("Valid: %d, Invalid: 0, Errors: 0, Skipped: 0", len(kinds)); !strings.Contains(out, want) {
				t.Errorf("kubeconform printed %q, want %q", out, want)
			}
		})
	}
}

// One wrong field is planted in every object.
func TestHelm_KubeconformFindsWrongFields(t *testing.T) {
	t.Parallel()
	m := render(t, readFile(t, "testdata/helm-all-values.yaml"))
	planted := strings.NewReplacer("\ndata:", "\ndate:", "maxUnavailable:", "maxUnavailible:", " for:", " during:", "targetPort:", "target:",
		"\nautomountServiceAccountToken: true", "\nautomountServiceAccountToken: 1", "targetLabel:", "target_label:", "httpGet:", "httpPost:").Replace(m.text)
	_, err := kubeconform(t, planted)
	if want := fmt.Sprintf("Valid: 0, Invalid: %d, Errors: 0", len(m.objects)); err == nil || !strings.Contains(err.Error(), want) {
		t.Errorf("want %q, got %v", want, err)
	}
}

func TestHelm_PodsAreRestrictedAndStopCleanly(t *testing.T) {
	t.Parallel()
	pod := object[statefulSet](t, render(t), "StatefulSet/lockstep").Spec.Template.Spec
	c := pod.Containers[0]
	if s := pod.Security; !s.NonRoot || fmt.Sprintf("%d:%d", s.User, s.FSGroup) != dockerfile(t).user || s.Seccomp.Type != "RuntimeDefault" {
		t.Errorf("the pod's security context is %+v", s)
	}
	if s := c.Security; s.Escalation == nil || *s.Escalation || !s.ReadOnlyRoot || !slices.Equal(s.Capabilities.Drop, []string{"ALL"}) {
		t.Errorf("the container's security context is %+v", s)
	}
	if pod.Token || pod.Links == nil || *pod.Links {
		t.Error("the pod gets a service account token, or variables for Services")
	}
	for _, v := range pod.Volumes {
		if v.Secret.Name != "" && v.Secret.Mode != 0o440 { // the files belong to root and fsGroup
			t.Errorf("Secret %s has mode %v", v.Secret.Name, v.Secret.Mode)
		}
	}
	for _, m := range c.Mounts {
		if m.SubPath != "" {
			t.Errorf("%s has a subPath, so it is never updated", m.Path)
		}
	}
	if grace, takes := time.Duration(pod.Grace)*time.Second, cleanEndTakes(t); grace < takes+10*time.Second {
		t.Errorf("the grace period is %s, and a clean stop may take %s", grace, takes)
	}
	if p := c.Startup; p.Period*p.Failures < 365*24*3600 {
		t.Errorf("a pod that waits for a quorum is restarted after %d seconds", p.Period*p.Failures)
	}
}

func TestHelm_ServicesAndBudgetSelectThePods(t *testing.T) {
	t.Parallel()
	m := render(t, `podLabels: {app.kubernetes.io/name: other}`)
	set := object[statefulSet](t, m, "StatefulSet/lockstep").Spec
	labels := set.Template.Metadata.Labels
	nodes := object[serviceObject](t, m, "Service/"+set.ServiceName)
	if set.PodManagementPolicy != "Parallel" || nodes.Spec.ClusterIP != "None" || !nodes.Spec.NotReady {
		t.Errorf("pods cannot form a quorum with policy %s and the Service %+v", set.PodManagementPolicy, nodes.Spec)
	}
	for _, s := range []serviceObject{nodes, object[serviceObject](t, m, "Service/lockstep")} {
		for _, p := range s.Spec.Ports {
			if !selects(s.Spec.Selector, labels) || set.Template.Spec.Containers[0].port(p.Target) != p.Port {
				t.Errorf("port %+v with selector %v reaches no pod", p, s.Spec.Selector)
			}
		}
	}
	budget := object[struct {
		Spec struct {
			Max      int `yaml:"maxUnavailable"`
			Selector labelSelector
		}
	}](t, m, "PodDisruptionBudget/lockstep").Spec
	if budget.Max != 1 || !selects(budget.Selector.Labels, labels) {
		t.Errorf("the budget is %+v", budget)
	}
}

type labelSelector struct {
	Labels map[string]string `yaml:"matchLabels"`
}

func TestHelm_LongReleaseNameFits(t *testing.T) {
	t.Parallel()
	name := strings.Repeat("a", 52) // a pod's label controller-revision-hash adds 11 characters
	m := renderChart(t, name+"b", chartDir)
	if service := object[statefulSet](t, m, "StatefulSet/"+name).Spec.ServiceName; len(service) > 63 || m.objects["Service/"+service] == nil {
		t.Errorf("the headless Service is %q", service)
	}
}
