package kafkatest

import (
	"os"
	"path/filepath"
	"testing"
	"time"
)

// The services whose topic rules a Managed cluster can imitate; see java/ServicePolicy.java.
const (
	ConfluentCloud = "confluent-cloud"
	MSKServerless  = "msk-serverless"
)

// Managed is a cluster of three brokers with a CreateTopicPolicy and an AlterConfigPolicy.
type Managed struct {
	*Cluster
	service string // the file that names it
}

// StartManaged is Start for a Managed cluster. It allows everything until Imitate is called.
func StartManaged(t testing.TB) *Managed {
	t.Helper()
	javac := requireJavac(t)
	in, err := loadInstall(Kafka4)
	if err != nil {
		failUnlessUnfetched(t, err)
	}
	classes := t.TempDir()
	execute(t, "", javac, "-nowarn", "-proc:none", "-cp", in.classPath(), "-d", classes, ownSource(t, "ServicePolicy.java"))
	c := &Managed{service: filepath.Join(t.TempDir(), "service")}
	c.Imitate(t, "")
	c.Cluster = Start(t, Options{Nodes: 3, HeapMB: 320, ReadyIn: 2 * time.Minute, plugins: classes, Properties: map[string]string{
		"create.topic.policy.class.name": "ServicePolicy",
		"alter.config.policy.class.name": "ServicePolicy",
		"service.policy.file":            c.service,
		"default.replication.factor":     "3",
		"min.insync.replicas":            "2",
		"broker.session.timeout.ms":      "18000",
	}})
	return c
}

// Imitate applies the rules of a service to all further requests.
func (c *Managed) Imitate(t testing.TB, service string) {
	t.Helper()
	if err := os.WriteFile(c.service, []byte(service), 0o644); err != nil {
		t.Fatal(err)
	}
}
