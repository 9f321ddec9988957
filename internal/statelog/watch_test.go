package statelog

import (
	"errors"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"lockstep/internal/test/kafkatest"
)

//lockstep:race
func TestWatch_ReportsWhatItMayNotRepair(t *testing.T) {
	t.Parallel()
	l, fake := ready(t)
	ctx, admin, watch := testContext(t), kadm.NewClient(fake.Admin()), l.NewWatch()
	check := func() []Finding {
		t.Helper()
		found, err := watch.Check(ctx)
		if err != nil {
			t.Fatal(err)
		}
		return found
	}
	put(t, l, Entry{Key: "a", Value: []byte("1")})
	if found := check(); len(found) > 0 {
		t.Errorf("a healthy topic: %+v", found)
	}
	if _, err := admin.AlterTopicConfigs(ctx, []kadm.AlterConfig{{Name: "cleanup.policy", Value: kmsg.StringPtr("delete")}}, l.Topic()); err != nil {
		t.Fatal(err)
	}
	fake.ControlKey(kmsg.IncrementalAlterConfigs.Int16(), func(req kmsg.Request) (kmsg.Response, error, bool) {
		resp := req.ResponseKind().(*kmsg.IncrementalAlterConfigsResponse)
		resp.Resources = []kmsg.IncrementalAlterConfigsResponseResource{{ErrorCode: kerr.TopicAuthorizationFailed.Code}}
		return resp, nil, true
	})
	if found := check(); len(found) != 1 || !found[0].Vital || !strings.HasSuffix(found[0].Remedy, "--add-config cleanup.policy=compact") {
		t.Errorf("while the repair is denied: %+v", found)
	}
	var before kadm.Offsets
	before.AddOffset(l.Topic(), 0, 1, -1)
	if _, err := admin.DeleteRecords(ctx, before); err != nil {
		t.Fatal(err)
	}
	for range 2 {
		if found := check(); len(found) != 1 || !found[0].Vital || !strings.Contains(found[0].Detail, "were deleted") {
			t.Errorf("after records were deleted: %+v", found)
		}
	}
	if policy := configsOf(t, l)["cleanup.policy"]; policy != "compact" {
		t.Errorf("cleanup.policy is %s once the repair is allowed", policy)
	}
}

//lockstep:race
func TestWatch_DeletedAndCreatedAgain(t *testing.T) {
	t.Parallel()
	kafkatest.Simulate(t, func(t *testing.T) {
		l, fake := ready(t)
		if _, err := kadm.NewClient(fake.Admin()).DeleteTopic(testContext(t), l.Topic()); err != nil {
			t.Fatal(err)
		}
		if _, err := l.NewWatch().Check(testContext(t)); !errors.Is(err, ErrDeleted) {
			t.Errorf("deleted: %v", err)
		}
		createTopic(t, fake, Partitions, map[string]string{"cleanup.policy": "compact"}) // fails if the check created it
		if err := l.Deleted(testContext(t)); !errors.Is(err, ErrDeleted) || !strings.Contains(err.Error(), "created again") {
			t.Errorf("created again: %v", err)
		}
	})
}
