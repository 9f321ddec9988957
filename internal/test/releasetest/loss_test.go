package releasetest

import (
	"path/filepath"
	"testing"

	"lockstep/failover"
	"lockstep/internal/feature/difference"
	"lockstep/internal/model"
	"lockstep/verify"
)

func testSurvey(t *testing.T, dir string) {
	records := loadJSON[stateRecord](t, filepath.Join(dir, surveyedFile))
	view, log := restoredView(t, link, records)
	inventory, results := failover.NewInventoryLog(view, log), verify.NewResults(view, log)
	follow(t, view)

	clients, reads, evidence := inventory.Clients()[group], inventory.Reads().All()[group], inventory.Stored().Evidence
	equal(t, "the members' libraries", clients.Libraries, []string{"librdkafka"})
	keepsRecord(t, records, "source/clients/"+group, clients)
	equal(t, "partitions without a commit", len(reads.Partitions), 1)
	keepsRecord(t, records, "source/reads/"+group, reads)
	equal(t, "principals that lack ACLs", evidence.Principals, []string{"User:" + group})
	keepsEveryField(t, "evidence", field(t, newest(t, records, "source/listed"), "evidence"), evidence)
	keepsRecord(t, records, "verify/run", results.LastRun())
}

func testLoss(t *testing.T, dir string) {
	records := loadJSON[stateRecord](t, filepath.Join(dir, lostFile))
	view, log := restoredView(t, link, records)
	runs, differences := failover.NewJournal(view, log), difference.NewLog(view, log)
	follow(t, view)
	loss, _ := differences.Loss(runs.Runs()[0].ID)
	wantLostOffsets(t, loss.List)
	keepsRecord(t, records, "difference/loss/", loss)
}

func testKeptTail(t *testing.T, dir string) {
	view, log := restoredView(t, reverseLink, loadJSON[stateRecord](t, filepath.Join(dir, keptTailFile)))
	differences := difference.NewLog(view, log)
	follow(t, view)
	lane := model.Lane{Link: reverseLink, Topic: orders}
	state, _ := view.Lane(lane)
	wantLostOffsets(t, differences.Account().Lane(lane, state).Carried())
}

func wantLostOffsets(t *testing.T, list difference.List) {
	t.Helper()
	if len(list) != 1 || list[0].Topic != orders || list[0].From != 5 || list[0].To != 10 {
		t.Errorf("the differences are %+v, want offsets 5 to 9 of %s", list, orders)
	}
}
