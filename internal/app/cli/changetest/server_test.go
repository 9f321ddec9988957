package changetest

import (
	"errors"
	"fmt"
	"path/filepath"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"

	"lockstep/api"
	"lockstep/internal/app/cli"
	"lockstep/internal/app/cli/clitest"
	"lockstep/internal/model"
	"lockstep/internal/test/kafkatest"
)

// server returns a runner that has only the node's address.
func (w *world) server() clitest.Runner { return clitest.New(w.t, cli.Run).Through(w.node) }

func TestServer_DiscardsAFailover(t *testing.T) {
	simulate(t, func(w *world) {
		w.synced()
		w.server().Line(3, "failover discard dr --yes", "link dr was not failed over")
		w.server().Line(0, "failover run dr --yes")
		kafkatest.Produce(w.t, w.dst.Target, orders, 0, []*kgo.Record{kgo.StringRecord("test-order")})
		w.server().Line(2, "failover discard dr --yes --export here", "the service exports to its data directory")
		w.server().Line(3, "failover discard dr typo --yes", "typo")
		for _, req := range []api.FailoverRequest{{Force: true}, {Options: model.FailoverOptions{Topics: []string{orders}}}} {
			_, err := w.node.Client.Discards().Failover(w.t.Context(), w.link, req)
			w.says(fmt.Sprint(err), "a discard takes no force or topics")
		}
		w.server().Line(0, "failover discard dr --quiet 3 --dry-run", "1 partition written to on b")
		w.server().Line(0, "failover discard dr --quiet 3 --yes")
		w.await(w.copied, w.shows("copying", "yes", ""))
		w.says(w.must("failback", "export", w.link), `"value":"test-order"`)
		dataDir := filepath.Dir(w.node.File)
		w.wantInFiles(filepath.Join(dataDir, "lockstep-discard-*.jsonl"), "test-order")
		w.wantInFiles(filepath.Join(dataDir, "lockstep-tail-*.jsonl")) // a script replays these
	}, orders)
}

func TestServer_ShowsTheGroupsOfAFailoverAfterARestart(t *testing.T) {
	simulate(t, func(w *world) {
		w.synced()
		w.failOver()
		w.node.Stop()
		w.node.Run(w.links)
		w.await(func() error {
			out, _, _ := w.server().Run("groups", "show", w.link, groupOf(orders))
			if !strings.Contains(out, "failed_over") || !strings.Contains(out, orders+" ") {
				return errors.New(out)
			}
			w.t.Log(out)
			return nil
		})
	}, orders)
}

func TestServer_CarriesOverLaterCommits(t *testing.T) {
	for name, flags := range map[string][]string{"the link": nil, "a wave": {"--topics", orders}} {
		t.Run(name, func(t *testing.T) {
			simulate(t, func(w *world) {
				w.synced()
				w.server().Line(3, "failover carry dr --yes", "link dr was not failed over")
				member := w.src.join(orders)
				w.failOver(flags...)
				w.server().Line(0, "failover carry dr --yes", "nothing to do", "1 group with members on a")
				w.src.commitAs(member, orders, 3)
				w.server().Line(3, "failover carry dr --group typo --yes", "no group of that name")
				w.server().Line(0, "failover carry dr --dry-run", "2 -> 3")
				if got := w.dst.committed(orders); got != 2 {
					w.t.Errorf("after a dry run the group resumes at %d", got)
				}
				w.server().Line(0, "failover carry dr --yes", "1 step done")
				if got := w.dst.committed(orders); got != 3 {
					w.t.Errorf("the group resumes at %d", got)
				}
			}, orders)
		})
	}
}
