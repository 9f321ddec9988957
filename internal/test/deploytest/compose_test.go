package deploytest

import (
	"fmt"
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/compose-spec/compose-go/v2/types"

	"lockstep/internal/test/kafkatest"
)

var pinned = regexp.MustCompile(`^[a-z0-9./-]+:v?[0-9]+\.[0-9]+\.[0-9]+$`)

func TestCompose_ImagesArePinned(t *testing.T) {
	t.Parallel()
	p := project(t)
	built := p.Services[keygenService]
	if built.Build == nil || built.Image == "" {
		t.Fatalf("%s builds no named image", keygenService)
	}
	for _, s := range p.Services {
		switch {
		case s.Name == built.Name:
		case s.Image == built.Image:
			if s.Build != nil || s.PullPolicy != types.PullPolicyNever { // parallel builds of one name can fail
				t.Errorf("%s builds or pulls the image that %s builds", s.Name, built.Name)
			}
		case !pinned.MatchString(s.Image):
			t.Errorf("%s: image %q has no whole version", s.Name, s.Image)
		case strings.Contains(s.Image, "kafka") && !strings.HasSuffix(s.Image, ":"+kafkatest.Kafka4):
			t.Errorf("%s: image %q is another Kafka than the tests run against, %s", s.Name, s.Image, kafkatest.Kafka4)
		}
	}
}

func TestCompose_PortsAreThisMachinesOnly(t *testing.T) {
	t.Parallel()
	taken := map[string]string{}
	for _, s := range project(t).Services {
		for _, port := range s.Ports {
			if port.HostIP != "127.0.0.1" {
				t.Errorf("%s: port %d is open on %q", s.Name, port.Target, port.HostIP)
			}
			if other := taken[port.Published]; other != "" {
				t.Errorf("%s and %s both take port %s", s.Name, other, port.Published)
			}
			taken[port.Published] = s.Name
		}
	}
	if len(taken) == 0 {
		t.Error("no port is published: either the file or this test is broken")
	}
}

// Each volume has one service that writes it. Mounted files exist and cannot be written.
func TestCompose_Volumes(t *testing.T) {
	t.Parallel()
	p := project(t)
	users := map[string]string{}
	for _, s := range p.Services {
		for _, v := range s.Volumes {
			switch v.Type {
			case types.VolumeTypeBind:
				if _, err := os.Stat(v.Source); err != nil || !v.ReadOnly {
					t.Errorf("%s: %s: read only %v, %v", s.Name, v.Source, v.ReadOnly, err)
				}
			case types.VolumeTypeVolume:
				if v.ReadOnly {
					continue
				}
				if other := users[v.Source]; v.Source == "" || other != "" {
					t.Errorf("%s: volume %q is written by %q too", s.Name, v.Source, other)
				}
				users[v.Source] = s.Name
			}
		}
	}
	for name := range p.Volumes {
		if users[name] == "" {
			t.Errorf("no service writes the volume %s", name)
		}
	}
}

func TestCompose_ServicesAreChecked(t *testing.T) {
	t.Parallel()
	p := project(t)
	for _, s := range p.Services {
		if s.Name == keygenService {
			continue // see TestCompose_KeygenRunsOnceBeforeTheNodes
		}
		if h := s.HealthCheck; len(s.Profiles) == 0 && (h == nil || len(h.Test) < 2 || h.Test[0] != "CMD" || h.Interval == nil || h.Timeout == nil) {
			t.Errorf("%s: no health check, or one that needs a shell: %+v", s.Name, h)
		}
		for other, d := range s.DependsOn {
			if other != keygenService && (d.Condition != types.ServiceConditionHealthy || p.Services[other].HealthCheck == nil) {
				t.Errorf("%s waits for %s to be %s", s.Name, other, d.Condition)
			}
		}
		if s.Restart != types.RestartPolicyUnlessStopped {
			t.Errorf("%s: restart: %q", s.Name, s.Restart)
		}
		if s.StopGracePeriod == nil && len(s.Profiles) == 0 {
			t.Errorf("%s: no stop_grace_period: ten seconds may cut off what it still writes", s.Name)
		}
	}
}

// The image of Kafka writes its settings into its own files at the start; everybody else's are read only.
func TestCompose_LeastPrivilege(t *testing.T) {
	t.Parallel()
	for _, s := range project(t).Services {
		broker := strings.HasPrefix(s.Name, "kafka-")
		if !s.ReadOnly && !broker {
			t.Errorf("%s: its root file system can be written", s.Name)
		}
		if !slices.Equal(s.CapDrop, []string{"ALL"}) || !slices.Contains(s.SecurityOpt, "no-new-privileges:true") || s.Privileged {
			t.Errorf("%s: cap_drop %q, security_opt %q", s.Name, s.CapDrop, s.SecurityOpt)
		}
	}
}

// Lockstep refuses a link between clusters of one id, which is what the image gives when none is set.
func TestCompose_KafkaClustersAreTwo(t *testing.T) {
	t.Parallel()
	ids := map[string]string{}
	brokers := named(t, project(t), "kafka-")
	for _, s := range brokers {
		id := value(s, "CLUSTER_ID")
		if len(id) != 22 || ids[id] != "" {
			t.Errorf("%s: CLUSTER_ID %q has to be 16 bytes in base64, and another one than %s has", s.Name, id, ids[id])
		}
		ids[id] = s.Name
		for _, listener := range []string{"PLAINTEXT://" + s.Name + ":9092", "HOST://localhost:" + s.Ports[0].Published} {
			if !strings.Contains(value(s, "KAFKA_ADVERTISED_LISTENERS"), listener) {
				t.Errorf("%s is not reached at %s", s.Name, listener)
			}
		}
	}
	if len(brokers) != 2 {
		t.Errorf("%d brokers, want two", len(brokers))
	}
}

// cleanEndTakes is how long a node may take to end when nobody answers: the sum of the times that it gives its steps.
func cleanEndTakes(t *testing.T) (sum time.Duration) {
	t.Helper()
	for name, file := range map[string]string{"moveTime": "internal/app/service/member/member.go", "lastWord": "internal/app/service/member/member.go", "leaveTime": "internal/app/service/topicpasses.go",
		"lastWritesTimeout": "replicator/manager.go", "shutdownGrace": "api/server.go"} {
		m := regexp.MustCompile(`(?m)^\s*(?:const )?` + name + `\s*=\s*([0-9]+) \* time\.Second`).FindStringSubmatch(readFile(t, root+"/"+file))
		if m == nil {
			t.Fatalf("%s does not say how long %s is any more", file, name)
		}
		d, err := time.ParseDuration(m[1] + "s")
		if err != nil {
			t.Fatal(err)
		}
		sum += d
	}
	return sum
}

func TestCompose_LockstepMayEndCleanly(t *testing.T) {
	t.Parallel()
	takes := cleanEndTakes(t)
	for _, s := range named(t, project(t), "lockstep-") {
		if grace := time.Duration(*s.StopGracePeriod); grace < takes+10*time.Second {
			t.Errorf("%s: stop_grace_period %s is too short for a clean end, which may take %s", s.Name, grace, takes)
		}
	}
	if text := readFile(t, root+"/docs/deploy.md"); !strings.Contains(text, fmt.Sprintf("%.0f seconds", takes.Seconds())) {
		t.Errorf("docs/deploy.md does not say that a clean end may take %s", takes)
	}
}
