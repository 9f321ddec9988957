package cli

import (
	"strings"
	"testing"

	"lockstep/config"
	"lockstep/internal/app/cli/clitest"
	"lockstep/internal/app/ui"
	"lockstep/internal/test/kafkatest"
)

//lockstep:race
func TestConfigShow_HidesArgumentsOfHooks(t *testing.T) {
	t.Parallel()
	out, _, _ := lockstep(t).Run("config", "show", "-c", clitest.TempFile(t, "lockstep.yaml", `
hooks: {before_failover: [page, hunter2], after_failover: [curl, -u, hunter2]}
clusters: {a: {brokers: ["a:1"]}, b: {brokers: ["b:1"]}}
links: [{name: dr, source: a, target: b, topics: {include: [x]}}]`))
	if mustContain(t, out, "- page", "- curl", config.Redacted); strings.Contains(out, "hunter2") {
		t.Errorf("an argument is shown:\n%s", out)
	}
}

//lockstep:race
func TestImport_OffersTheReverseLink(t *testing.T) {
	t.Parallel()
	out, errs, _ := lockstep(t).Run("import", "mm2", clitest.TempFile(t, "mm2.properties", "clusters=a,b\na.bootstrap.servers=a:1\nb.bootstrap.servers=b:1\na->b.enabled=true"))
	mustContain(t, errs, "reverse link")
	links := strings.Index(out, "\nlinks:")
	cfg, err := config.Load(config.Source{Text: []byte(out[:links] + strings.ReplaceAll(out[links:], "\n#  ", "\n  "))})
	if err != nil || len(cfg.Links) != 2 || cfg.Links[1].ReverseOf != "a-to-b" {
		t.Errorf("no reverse link to uncomment: %v\n%s", err, out)
	}
}

func TestRunOnce_NamesTheConsoleAndWhatWasNotCopied(t *testing.T) {
	t.Parallel()
	src, dst := kafkatest.FakePair(t)
	for _, c := range []kafkatest.Target{src, dst} {
		kafkatest.Produce(t, c, kafkatest.Topic(t, c, kafkatest.TopicOptions{Name: "orders"}), 0, kafkatest.Records(3, 1))
	}
	_, errs, code := lockstep(t).Run("run", "--once", "-c", configFor(t, src, dst))
	log, result, _ := strings.Cut(errs, "\nlockstep: ")
	if code != ui.ExitPartial {
		t.Errorf("exit code %d", code)
	}
	mustContain(t, log, "console=http://127.0.0.1:")
	mustContain(t, result, "1 lane could not be copied", "dr:orders/0 (not_empty): target orders/0 holds")
}
