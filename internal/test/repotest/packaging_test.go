package repotest

import (
	"strings"
	"testing"

	"lockstep/config"
)

// The unit lets the service write to its state directory only, so the sample has to use that one.
func TestPackaging_SampleFitsTheUnit(t *testing.T) {
	t.Parallel()
	cfg, err := config.Load(config.Source{File: root + "/packaging/lockstep.yaml"})
	if err != nil {
		t.Fatal(err)
	}
	name, ok := strings.CutPrefix(cfg.Node.DataDir, "/var/lib/")
	if !ok || !strings.Contains(read(t, repository(t), "packaging/lockstep.service"), "\nStateDirectory="+name+"\n") {
		t.Errorf("the sample's node.data_dir %s is not the unit's StateDirectory", cfg.Node.DataDir)
	}
}
