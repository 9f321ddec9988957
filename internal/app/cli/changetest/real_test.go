package changetest

import (
	"errors"
	"fmt"
	"os"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"

	"lockstep/internal/app/service/servicetest"
	"lockstep/internal/test/kafkatest"
)

// packageDir is where the tests were started.
var packageDir string

func TestMain(m *testing.M) {
	servicetest.ShareMemory()
	// A failback writes a file to find out whether it can export into the working directory. In the package's directory, that would
	// make Go's test cache repeat the tests that list it.
	var err error
	packageDir, err = os.Getwd()
	if err := errors.Join(err, os.Chdir(os.TempDir())); err != nil {
		panic(err)
	}
	kafkatest.Main(m)
}

// realWorld is newWorld on Kafka. Lockstep's user may do everything, unless an ACL denies it.
func realWorld(t *testing.T, topics ...string) *world {
	t.Helper()
	o := kafkatest.Options{Authorizer: true, Properties: map[string]string{"super.users": "User:none", "allow.everyone.if.no.acl.found": "true"}}
	both := kafkatest.StartAll(t, o, o)
	for _, c := range both {
		if _, err := kadm.NewClient(c.Admin()).CreateACLs(t.Context(), allOn("*").Groups("*").Allow("User:ANONYMOUS").AllowHosts("*")); err != nil {
			t.Fatal(err)
		}
	}
	return worldBetween(t, both[0], both[1], topics...)
}

func allOn(topic string) *kadm.ACLBuilder {
	return kadm.NewACLs().Topics(topic).ResourcePatternType(kadm.ACLPatternLiteral).Operations(kadm.OpAll)
}

func TestEnd_OnRealKafka(t *testing.T) {
	kafkatest.Long(t)
	t.Parallel()
	w := realWorld(t, old).start()
	for name, remove := range deletions() {
		t.Log(name)
		remove(w)
		w.endsCleanly()
	}

	t.Log("a topic that ACLs hide on both clusters keeps its state")
	w.node.Stop()
	hide := allOn(old).Deny("User:ANONYMOUS").DenyHosts("*")
	for _, c := range []*cluster{w.src, w.dst} {
		_, err := c.admin.CreateACLs(t.Context(), hide)
		c.check(err)
		kafkatest.Eventually(t, patience, func() (bool, string) { return c.topics()[old] == 0, "it is still listed" })
	}
	w.node.Run(w.links)
	w.awaitPasses()
	for _, c := range []*cluster{w.src, w.dst} {
		_, err := c.admin.DeleteACLs(t.Context(), hide)
		c.check(err)
		c.awaitPartitions(old, 1)
		w.awaitPasses() // a mirror that is still hidden is not lost
		if c == w.src {
			w.await(func() error {
				got, err := w.verdict()
				if err == nil && got != "degraded, safe no ["+old+"]" {
					return fmt.Errorf("with a hidden mirror: %s", got)
				}
				return err
			})
		}
	}
	w.src.use(old)
	w.await(w.copied)
}
