package cli

import (
	"errors"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"lockstep/internal/app/cli/clitest"
	"lockstep/internal/app/ui"
	"lockstep/internal/test/kafkatest"
	"lockstep/internal/test/linktest"
	"lockstep/snapshot"
	"lockstep/topicsync/acl"
	"lockstep/topicsync/quota"
)

// snapshot runs a command of snapshot and returns what it printed. It expects the exit code.
func (w *offsetsWorld) snapshot(code int, args ...string) (stdout, stderr string) {
	w.t.Helper()
	out := lockstep(w.t).Want(code, append([]string{"snapshot", "-c", w.file}, args...)...)
	return out.Stdout, withoutWaits(out.Stderr)
}

// snapshotWorld is a world that keeps snapshots.
func snapshotWorld(t *testing.T) *offsetsWorld {
	t.Helper()
	w := fakeOffsetsWorld(t)
	w.write("lockstep.yaml", clitest.ReadFile(t, w.file)+"snapshots: {store: "+filepath.Join(w.dir, "snapshots")+"}\n")
	return w
}

var snapshotName = regexp.MustCompile(`\d{8}-\d{6}\.\d{3}-\w+`)

// take takes a snapshot of a cluster and returns its name.
func (w *offsetsWorld) take(cluster string) string {
	w.t.Helper()
	out, _ := w.snapshot(0, "create", "--cluster", cluster)
	return snapshotName.FindString(out)
}

// state is all that a snapshot restores: positions with their metadata, byte by byte.
func (w *offsetsWorld) state(c kafkatest.Target, groups ...string) string {
	w.t.Helper()
	var out []string
	for _, g := range groups {
		out = append(out, g+": "+w.positions(c, g))
	}
	return strings.Join(out, "\n")
}

func TestSnapshotRestore_ByteEqualAndUndone(t *testing.T) {
	t.Parallel()
	w := snapshotWorld(t)
	groups := []string{"billing", "g,2", `g"3`, "still"}
	w.commit(w.dst, "billing", "orders", 5, -1, 7)
	w.commit(w.dst, "g,2", "orders", 0, 10, -1)
	w.commit(w.dst, `g"3`, "orders", 1, 2, 3)
	w.commit(w.dst, "still", "orders", 4)
	before := w.state(w.dst, groups...)
	name := w.take("backup")

	w.commit(w.dst, "billing", "orders", 9, -1, 0)
	w.commit(w.dst, "g,2", "orders", 3, 3, 3)
	deleteOffset(t, w.dst, `g"3`, "orders", 1)
	w.commit(w.dst, "new", "orders", 8)
	after := w.state(w.dst, groups...)

	plan, _ := w.snapshot(0, "restore", name, "--cluster", "backup", "--dry-run")
	mustContain(t, plan, "restore "+name+", on cluster backup", `"k-9"`, "2024-03-31T00:05:00Z", "-> 5", "5 offsets to change, 3 unchanged", "group g,2 keeps its offsets in 2")
	if got := w.state(w.dst, groups...); got != after {
		t.Fatalf("a dry run changed something:\n%s", got)
	}
	out, shown := w.snapshot(0, "restore", name, "--cluster", "backup", "--yes", "--reason", "drill")
	if shown != plan {
		t.Errorf("the dry run showed\n%s\nand the real run\n%s", plan, shown)
	}
	mustContain(t, out, "written 5, verified 5", "lockstep snapshot undo -c "+w.file+" ")
	restored := strings.Replace(before, "orders/1=10:m10", "orders/1=10:m10 orders/2=3:m3", 1) // a position that the snapshot does not have
	if got := w.state(w.dst, groups...); got != restored {
		t.Errorf("after the restore:\n%s\nwant\n%s", got, restored)
	}
	for i, want := range []string{after, restored, after} { // an undo can be undone
		out, plan := w.snapshot(0, "undo", "--cluster", "backup", "--yes")
		mustContain(t, out, "written 5, verified 5")
		mustContain(t, plan, "undo ", "on cluster backup")
		if got := w.state(w.dst, groups...); got != want {
			t.Errorf("after undo %d:\n%s\nwant\n%s", i+1, got, want)
		}
	}
	w.wantPositions(w.dst, "new", "orders/0=8:m8")
	list, _ := w.snapshot(0, "list", "-o", "csv")
	mustContain(t, list, "before restore "+name, "before undo ")
}

// An undo without a name never falls back to an older restore because the file of the last one is damaged.
func TestSnapshotUndo_LastOneIsDamaged(t *testing.T) {
	t.Parallel()
	w := snapshotWorld(t)
	w.commit(w.dst, "billing", "orders", 5)
	name := w.take("backup")
	for _, at := range []int64{6, 7} {
		w.commit(w.dst, "billing", "orders", at)
		w.snapshot(0, "restore", name, "--cluster", "backup", "--yes")
	}
	list, _ := w.snapshot(0, "list", "-o", "csv")
	newest := snapshotName.FindString(list)
	if err := os.WriteFile(filepath.Join(w.dir, "snapshots", newest+".json.gz"), nil, 0o600); err != nil {
		t.Fatal(err)
	}
	_, errs := w.snapshot(3, "undo", "--yes")
	mustContain(t, errs, newest, "the file is damaged", "name the one that you mean")
	w.wantPositions(w.dst, "billing", "orders/0=5:m5")
}

func TestSnapshotRestore_RefusesWithTheReason(t *testing.T) {
	t.Parallel()
	w := snapshotWorld(t)
	for _, topic := range []string{"gone", "anew"} {
		kafkatest.Topic(t, w.dst, kafkatest.TopicOptions{Name: topic, Partitions: 3})
		w.produce(w.dst, topic)
	}
	w.commit(w.dst, "low", "orders", 1, 9)
	w.commit(w.dst, "high", "orders", 3, -1, 10)
	w.commit(w.dst, "lost", "orders", 3)
	w.commit(w.dst, "lost", "gone", 1)
	w.commit(w.dst, "other", "anew", 1, 1)
	w.join(w.dst, "live", "orders")
	name := w.take("backup")

	adm := kadm.NewClient(w.dst.Admin())
	var cut kadm.Offsets
	cut.Add(kadm.Offset{Topic: "orders", Partition: 0, At: 2})
	if _, err := adm.DeleteRecords(t.Context(), cut); err != nil {
		t.Fatal(err)
	}
	if _, err := adm.DeleteTopics(t.Context(), "gone", "anew"); err != nil {
		t.Fatal(err)
	}
	kafkatest.Topic(t, w.dst, kafkatest.TopicOptions{Name: "anew", Partitions: 3})
	w.produce(w.dst, "anew")
	w.commit(w.dst, "low", "orders", 5, 5)
	w.commit(w.dst, "high", "orders", 5, 5, 5)
	w.commit(w.dst, "lost", "orders", 5)
	w.commit(w.dst, "other", "anew", 5, 5)
	w.beyond(name, "high", 99)
	groups := []string{"low", "high", "lost", "other", "live"}
	before := w.state(w.dst, groups...)

	for group, why := range map[string]string{
		"low":   "group low, orders/0: 1 is before the log start offset",
		"high":  "group high, orders/2: 99 is after the log end offset",
		"lost":  "cluster backup has no partition gone/0",
		"other": "topic anew was deleted and recreated since the snapshot",
		"live":  "the group is active (state Stable, classic protocol): stop its members first",
	} {
		out, _ := w.snapshot(3, "restore", name, "--cluster", "backup", "--group", group, "--yes")
		mustContain(t, out, why)
	}
	if got := w.state(w.dst, groups...); got != before {
		t.Fatalf("something changed:\n%s\nwas\n%s", got, before)
	}
	out, _ := w.snapshot(5, "restore", name, "--cluster", "backup", "--group", "low", "--group", "high", "--group", "lost", "--partial", "--yes")
	mustContain(t, out, "written 3, verified 3")
	w.wantPositions(w.dst, "low", "orders/0=5:m5 orders/1=9:m9")
	w.wantPositions(w.dst, "high", "orders/0=3:m3 orders/1=5:m5 orders/2=5:m5")
	w.wantPositions(w.dst, "lost", "orders/0=3:m3")
}

// join keeps a member in a group until the test ends. It returns when the group has committed.
func (w *offsetsWorld) join(c kafkatest.Target, group, topic string) {
	w.t.Helper()
	cl := kafkatest.NewClient(w.t, c, kgo.ConsumerGroup(group), kgo.ConsumeTopics(topic), kgo.DisableAutoCommit(),
		kgo.ConsumeResetOffset(kgo.NewOffset().AtStart()))
	fs := cl.PollFetches(w.t.Context())
	if err := fs.Err(); err != nil {
		w.t.Fatal(err)
	}
	if err := cl.CommitRecords(w.t.Context(), fs.Records()[0]); err != nil {
		w.t.Fatal(err)
	}
}

// beyond changes a position in a stored snapshot to one that no log reaches, as after an unclean election.
func (w *offsetsWorld) beyond(name, group string, offset int64) {
	w.t.Helper()
	store, err := snapshot.Open(w.t.Context(), filepath.Join(w.dir, "snapshots"), false)
	if err != nil {
		w.t.Fatal(err)
	}
	defer store.Close()
	s, err := store.Get(w.t.Context(), name)
	if err != nil {
		w.t.Fatal(err)
	}
	for i := range s.Positions {
		if p := &s.Positions[i]; p.Group == group && p.Partition == 2 {
			p.Offset = offset
		}
	}
	if err := store.Remove(w.t.Context(), name); err != nil {
		w.t.Fatal(err)
	}
	if got, err := store.Put(w.t.Context(), s); err != nil || got != name {
		w.t.Fatalf("stored as %s, %v", got, err)
	}
}

// What show prints, offsets import reads, in both forms.
//
//lockstep:race
func TestSnapshotShow_ImportBringsBack(t *testing.T) {
	t.Parallel()
	w := snapshotWorld(t)
	groups := []string{"billing", "g,2", `g"3`}
	for i, g := range groups {
		w.commit(w.dst, g, "orders", int64(i), 5, 10)
	}
	before := w.state(w.dst, groups...)
	name := w.take("backup")
	for _, form := range []string{"json", "csv"} {
		text, _ := w.snapshot(0, "show", name, "-o", form)
		for _, g := range groups {
			w.commit(w.dst, g, "orders", 9, 9, 9)
		}
		out, _ := w.lockstep(0, "import", "--link", "dr", w.write("positions", text), "--yes")
		mustContain(t, out, "written 9, verified 9")
		want := before
		if form == "csv" { // has no place for metadata
			want = regexp.MustCompile(`:m\d+`).ReplaceAllString(before, "")
		}
		if got := w.state(w.dst, groups...); got != want {
			t.Errorf("%s: %s\nwant\n%s", form, got, want)
		}
	}
	if one, _ := w.snapshot(0, "show", name, "-o", "csv", "--group", "billing", "--topic", "orders:0,2"); one != "orders,0,0\norders,2,10\n" {
		t.Errorf("one group: %q", one)
	}
	table, _ := w.snapshot(0, "show", name, "--group", "g,2")
	mustContain(t, table, "g,2    orders/0   1         10   m1")
	whole, _ := w.snapshot(0, "show", name)
	mustContain(t, whole, "of cluster backup", "3 groups, 9 committed offsets", "1 topic, 3 partitions", "billing")
	_, errs := w.snapshot(2, "show", name, "--group", "absent")
	mustContain(t, errs, `no matching committed offsets of group "absent"`)
	_, errs = w.snapshot(2, "show", "20260131-081502.318-backup")
	mustContain(t, errs, "there is no such snapshot", "lockstep snapshot list")
}

//lockstep:race
func TestSnapshotDiff_TellsWhatAsksForALookFirst(t *testing.T) {
	t.Parallel()
	w := snapshotWorld(t)
	adm := kadm.NewClient(w.dst.Admin())
	kafkatest.Topic(t, w.dst, kafkatest.TopicOptions{Name: "gone", Partitions: 2})
	for _, g := range []string{"back", "on", "deleted"} {
		w.commit(w.dst, g, "orders", 5, 5, 5)
	}
	a := w.take("backup")
	same, _ := w.snapshot(0, "diff", a, "backup", "--exit-code")
	mustContain(t, same, "A  snapshot "+a, "B  cluster backup, now", "0 differences")

	w.commit(w.dst, "back", "orders", 2, 6, 5)
	w.commit(w.dst, "on", "orders", 9, 5, 6)
	w.commit(w.dst, "fresh", "orders", 1)
	if _, err := adm.DeleteGroups(t.Context(), "deleted"); err != nil {
		t.Fatal(err)
	}
	if _, err := adm.DeleteTopics(t.Context(), "gone"); err != nil {
		t.Fatal(err)
	}
	if _, err := adm.AlterTopicConfigs(t.Context(), []kadm.AlterConfig{{Name: "retention.ms", Value: kadm.StringPtr("1")}}, "orders"); err != nil {
		t.Fatal(err)
	}
	w.produce(w.dst, "orders") // records are no difference
	b := w.take("backup")
	_, errs := w.snapshot(1, "diff", a, b, "--exit-code")
	mustContain(t, errs, "they differ: 6 differences")
	out, _ := w.snapshot(0, "diff", a, b, "-o", "csv")
	want := `part,name,a,b
groups,back in orders,3 positions,"back by 3 in 1 of 3 partitions, 1 further in 1 of 3 partitions"
groups,deleted,3 positions,-
topics,gone,2 partitions,-
configs,orders retention.ms,604800000 (default),1
groups,fresh,-,1 position
groups,on in orders,3 positions,5 further in 2 of 3 partitions
`
	if out != want {
		t.Errorf("got\n%s\nwant\n%s", out, want)
	}
	out, _ = w.snapshot(0, "diff", a, "backup", "--what", "configs,topics")
	mustContain(t, out, "2 differences")
	out, _ = w.snapshot(0, "diff", "primary", "backup")
	mustContain(t, out, "A  cluster primary, now", "the same offsets mean other records", "retention.ms")
	_, errs = w.snapshot(2, "diff", a, "bakcup")
	mustContain(t, errs, "clusters are backup, primary")
	w.snapshot(2, "diff", a, b, "--what", "records")
}

//lockstep:race
func TestSnapshotRestore_SettingsPermissionsQuotas(t *testing.T) {
	t.Parallel()
	w := snapshotWorld(t)
	adm := kadm.NewClient(w.dst.Admin())
	kafkatest.Topic(t, w.dst, kafkatest.TopicOptions{Name: "payments"})
	set := func(topic, key string, value *string) {
		t.Helper()
		op := kadm.SetConfig
		if value == nil {
			op = kadm.DeleteConfig
		}
		rs, err := adm.AlterTopicConfigs(t.Context(), []kadm.AlterConfig{{Op: op, Name: key, Value: value}}, topic)
		if err != nil || rs[0].Err != nil {
			t.Fatal(err, rs)
		}
	}
	allow := func(user string) {
		t.Helper()
		rs, err := adm.CreateACLs(t.Context(), kadm.NewACLs().Topics("orders").ResourcePatternType(kadm.ACLPatternLiteral).Operations(kadm.OpRead).Allow(user).AllowHosts("*"))
		if err != nil || rs[0].Err != nil {
			t.Fatal(err, rs)
		}
	}
	limit := func(user string, rate float64) {
		t.Helper()
		e := kadm.AlterClientQuotaEntry{Entity: kadm.ClientQuotaEntity{{Type: "user", Name: &user}}, Ops: []kadm.AlterClientQuotaOp{{Key: "producer_byte_rate", Value: rate, Remove: rate == 0}}}
		if rs, err := adm.AlterClientQuotas(t.Context(), []kadm.AlterClientQuotaEntry{e}); err != nil || rs[0].Err != nil {
			t.Fatal(err, rs)
		}
	}
	set("orders", "retention.ms", kadm.StringPtr("1000"))
	allow("User:anna")
	limit("anna", 1024)
	w.commit(w.dst, "billing", "orders", 5)
	was := w.take("backup")

	set("orders", "retention.ms", nil)
	set("orders", "cleanup.policy", kadm.StringPtr("compact"))
	set("payments", "segment.ms", kadm.StringPtr("99"))
	if _, err := adm.DeleteACLs(t.Context(), kadm.NewACLs().Topics("orders").ResourcePatternType(kadm.ACLPatternLiteral).Operations(kadm.OpRead).Allow("User:anna").AllowHosts("*")); err != nil {
		t.Fatal(err)
	}
	allow("User:mallory")
	limit("anna", 1)
	limit("bert", 7)
	w.commit(w.dst, "billing", "orders", 9)
	wrong := w.take("backup")

	equal := func(snap string, n int) {
		t.Helper()
		out, _ := w.snapshot(0, "diff", snap, "backup", "-o", "csv")
		if got := strings.Count(out, "\n") - 1; got != n {
			t.Errorf("%d differences from %s, want %d:\n%s", got, snap, n, out)
		}
	}
	plan, _ := w.snapshot(0, "restore", was, "--cluster", "backup", "--what", "configs", "--topic", "orders", "--dry-run")
	mustContain(t, plan, "orders retention.ms    -        1000", "orders cleanup.policy  compact  -", "2 changes")
	all := []string{"restore", was, "--cluster", "backup", "--what", "offsets,configs,acls,quotas"}
	plan, _ = w.snapshot(0, append(all, "--dry-run")...)
	mustContain(t, plan, "group billing", "ALLOW User:mallory READ on TOPIC orders", "granted", "user anna producer_byte_rate", "1024", "7 changes")
	out, shown := w.snapshot(0, append(all, "--yes")...)
	mustContain(t, out, "written 8, verified 8")
	if shown != plan {
		t.Errorf("the dry run showed\n%s\nand the real run\n%s", plan, shown)
	}
	equal(was, 0)
	out, _ = w.snapshot(0, "undo", "--yes")
	mustContain(t, out, "written 8, verified 8")
	equal(wrong, 0)
	w.wantPositions(w.dst, "billing", "orders/0=9:m9")
	w.snapshot(0, "undo", "--yes", "-o", "json")
	equal(was, 0)
}

//lockstep:race
func TestSnapshotRestore_SetsNoFenceAndKeepsLockstepsAccess(t *testing.T) {
	t.Parallel()
	w := snapshotWorld(t)
	backup := linktest.Dial(t, "backup", w.dst)
	denial := []acl.Binding{{Type: kmsg.ACLResourceTypeCluster, Name: "kafka-cluster", Pattern: kmsg.ACLResourcePatternTypeLiteral,
		Principal: "User:*", Host: "*", Operation: kmsg.ACLOperationAlter, Deny: true}}
	limits, err := quota.Slowing(t.Context(), backup)
	if err := errors.Join(err, quota.Slow(t.Context(), backup, limits), acl.Create(t.Context(), backup, denial)[0]); err != nil {
		t.Fatal(err)
	}
	was := w.take("backup")
	if err := errors.Join(quota.Unslow(t.Context(), backup, limits), acl.Remove(t.Context(), backup, denial)[0]); err != nil {
		t.Fatal(err)
	}
	fake := w.dst.(*kafkatest.Fake)
	fake.ControlKey(kmsg.Metadata.Int16(), func(req kmsg.Request) (kmsg.Response, error, bool) { // kfake enforces no DENY
		fake.KeepControl()
		topics := req.(*kmsg.MetadataRequest).Topics
		if len(topics) != 1 || topics[0].Topic == nil || !regexp.MustCompile(`^0-lockstep-probe-.*-\d$`).MatchString(*topics[0].Topic) {
			return nil, nil, false
		}
		resp := req.ResponseKind().(*kmsg.MetadataResponse)
		resp.Topics = []kmsg.MetadataResponseTopic{{Topic: topics[0].Topic, ErrorCode: kerr.TopicAuthorizationFailed.Code}}
		return resp, nil, true
	})
	out, _ := w.snapshot(ui.ExitRefused, "restore", was, "--cluster", "backup", "--what", "acls,quotas", "--yes")
	mustContain(t, out, "a failover's fence hid its value", "lockstep would lose its own access to the cluster")
	acls, aclErr := acl.Read(t.Context(), backup)
	quotas, quotaErr := quota.Read(t.Context(), backup)
	if err := errors.Join(aclErr, quotaErr); err != nil || len(acls)+len(quotas) > 0 {
		t.Errorf("the restore has set %v and %v: %v", acls, quotas, err)
	}
}

func TestSnapshotRestore_CreatesNoAllowWithoutItsDeny(t *testing.T) {
	t.Parallel()
	onOrders := func(user, host string, deny bool) acl.Binding {
		return acl.Binding{Type: kmsg.ACLResourceTypeTopic, Name: "orders", Pattern: kmsg.ACLResourcePatternTypeLiteral,
			Principal: "User:" + user, Host: host, Operation: kmsg.ACLOperationRead, Deny: deny}
	}
	limited, free := onOrders("a", "10.1.2.3", false), onOrders("b", "*", false)
	for name, c := range map[string]struct {
		denial acl.Binding
		stored bool
	}{
		"a subnet":               {denial: onOrders("a", "10.0.0.0/8", true)},
		"a stored subnet":        {denial: onOrders("a", "10.0.0.0/8", true), stored: true},
		"the cluster rejects it": {denial: onOrders("a", "*", true)},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			w := snapshotWorld(t)
			backup, fake := linktest.Dial(t, "backup", w.dst), w.dst.(*kafkatest.Fake)
			offers, err := kmsg.NewPtrApiVersionsRequest().RequestWith(t.Context(), backup.Admin())
			if err := errors.Join(append(acl.Create(t.Context(), backup, []acl.Binding{c.denial, limited, free}), err)...); err != nil {
				t.Fatal(err)
			}
			was := w.take("backup")
			gone, want := []acl.Binding{limited, free, c.denial}, []acl.Binding{free}
			if c.stored {
				gone, want = gone[:2], []acl.Binding{c.denial, free}
			}
			acl.Remove(t.Context(), backup, gone)
			fake.ControlKey(kmsg.ApiVersions.Int16(), func(req kmsg.Request) (kmsg.Response, error, bool) { // without features
				fake.KeepControl()
				resp := req.ResponseKind().(*kmsg.ApiVersionsResponse)
				resp.ApiKeys = offers.ApiKeys
				return resp, nil, true
			})
			fake.ControlKey(kmsg.CreateACLs.Int16(), func(req kmsg.Request) (kmsg.Response, error, bool) {
				first := req.(*kmsg.CreateACLsRequest).Creations[0]
				resp := req.ResponseKind().(*kmsg.CreateACLsResponse)
				resp.Results = []kmsg.CreateACLsResponseResult{{ErrorCode: kerr.InvalidRequest.Code}}
				return resp, nil, first.PermissionType == kmsg.ACLPermissionTypeDeny && first.Host == "*"
			})
			out, _ := w.snapshot(ui.ExitPartial, "restore", was, "--cluster", "backup", "--what", "acls", "--yes")
			mustContain(t, out, "it would allow too much without the ACL deny User:a")
			if got, err := acl.Read(t.Context(), backup); err != nil || !slices.Equal(got, want) {
				t.Errorf("the cluster has %v: %v", got, err)
			}
		})
	}
}

func TestSnapshot_SaysWhatToDo(t *testing.T) {
	t.Parallel()
	w := snapshotWorld(t)
	_, errs := w.snapshot(1, "list")
	mustContain(t, errs, "no such file or directory", "snapshots.store")
	w.snapshot(0, "diff", "primary", "backup") // needs no store
	name := w.take("backup")
	for _, c := range []struct {
		code int
		args []string
		says string
	}{
		{2, []string{"create", "--cluster", "bakcup"}, `no cluster "bakcup", but backup, primary`},
		{2, []string{"list", "--cluster", "bakcup"}, `no cluster "bakcup"`},
		{2, []string{"restore", name}, "--cluster"},
		{2, []string{"restore", name, "--cluster", "backup"}, "--yes"},
		{2, []string{"restore", name, "--cluster", "backup", "--what", "users", "--yes"}, "offsets, configs, acls, quotas"},
		{2, []string{"restore", name, "--cluster", "backup", "--what", "", "--yes"}, "--what names nothing"},
		{2, []string{"undo", name, "--yes"}, "was not taken before a restore"},
		{3, []string{"undo", "--yes"}, "there is no restore to undo"},
		{3, []string{"restore", name, "--cluster", "backup", "--yes"}, "holds no committed offsets"},
		{3, []string{"restore", name, "--cluster", "primary", "--yes"}, "the same offsets mean other records there"},
		{2, []string{"--server", "http://127.0.0.1:1", "list"}, "not through a service"},
	} {
		_, errs := w.snapshot(c.code, c.args...)
		mustContain(t, errs, c.says)
	}
	other := w.take("primary")
	_, errs = w.snapshot(3, "restore", other, "--cluster", "backup", "--yes")
	mustContain(t, errs, "lockstep snapshot show "+other+" -o json | lockstep offsets import --link dr --translate")
}
