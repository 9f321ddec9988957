package archives_test

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"lockstep/internal/app/cli/archives"
	"lockstep/internal/app/cli/clitest"
	"lockstep/internal/app/cli/command"
	"lockstep/internal/app/ui"
	"lockstep/internal/test/kafkatest"
)

// serve runs archive serve. stop interrupts it, and returns its log and its error.
func (v *vault) serve(flags ...string) (address string, stop func() clitest.Output) {
	v.Helper()
	var log strings.Builder
	printed, stdout := io.Pipe()
	env := command.NewEnv(stdout, ui.Synchronized(&log))
	env.Output = "json"
	cmd := archives.Command(env)
	cmd.SilenceErrors, cmd.SilenceUsage = true, true
	cmd.SetArgs(append([]string{"serve", v.dir, "--key", v.key, "--listen", "localhost:0"}, flags...))
	ctx, cancel := context.WithCancel(v.Context())
	done := make(chan error, 1)
	go func() {
		err := cmd.ExecuteContext(ctx)
		stdout.CloseWithError(err)
		done <- err
	}()
	stop = sync.OnceValue(func() clitest.Output {
		cancel()
		if err := <-done; err != nil {
			fmt.Fprintf(&log, "exit code %d: %v", ui.ExitCode(err), err)
		}
		return clitest.Output{T: v.T, Stderr: log.String()}
	})
	v.Cleanup(func() { stop() })
	var served struct{ Address string }
	v.must(json.NewDecoder(printed).Decode(&served))
	go io.Copy(io.Discard, printed) //nolint:errcheck // ends with the command
	return served.Address, stop
}

func TestServe_JavaAndLibrdkafkaRead(t *testing.T) {
	t.Parallel()
	kafkatest.Long(t)
	v, src, _ := fakeVault(t)
	v.topic("orders", 2)
	start := time.Now().Add(-time.Hour)
	for i, codec := range []string{"", "gzip", "snappy", "lz4", "zstd"} {
		records := []*kgo.Record{{}, {Key: []byte{}, Value: []byte{}}, {Key: []byte{0xff}, Value: []byte(strings.Repeat(codec, 100))}}
		for j, r := range records {
			r.Timestamp = start.Add(time.Duration(i*3+j) * time.Second)
		}
		kafkatest.Produce(t, src, "orders", 0, records, kafkatest.ProduceOptions{Codec: codec, Txn: kafkatest.Commit})
		v.produce("orders", 2, 1, kafkatest.ProduceOptions{Txn: kafkatest.Abort}) // the log ends in offsets without records
		v.archive()
	}
	held := kafkatest.Read(t, src, "orders", 0, true)
	v.commit(src, "billing", "orders", held[4].Offset)
	v.archive()
	var want []string
	for _, r := range held {
		want = append(want, fmt.Sprint(r.Offset, " ", r.Timestamp.UnixMilli(), " ", shown(r.Key), " ", shown(r.Value)))
	}
	want = append(want, fmt.Sprint("time ", held[7].Offset), "time -1", "commit GROUP_AUTHORIZATION_FAILED",
		fmt.Sprint("billing ", held[4].Offset), "nobody 0", "classic True", "consumer True")

	address, stop := v.serve()
	at := fmt.Sprint(held[7].Timestamp.UnixMilli() - 1) // inside a batch
	if diff := cmp.Diff(want, kafkatest.NewJava(t, "testdata/Assign.java").Run(t, "", "Assign", address, at)); diff != "" {
		t.Errorf("the Java client:\n%s", diff)
	}
	if diff := cmp.Diff(want, kafkatest.RunPython(t, "testdata/consume.py", address, strconv.Itoa(len(held)), at)); diff != "" {
		t.Errorf("librdkafka:\n%s", diff)
	}
	if out := stop().Contains("use assign()", "enable.auto.commit=false"); strings.Contains(out.Stderr, "exit code") {
		t.Error(out.Stderr)
	}
}

//lockstep:race
func TestServe_ReportsDamageToTheConsumerAndTheOperator(t *testing.T) {
	t.Parallel()
	v, _, _ := fakeVault(t)
	v.topic("orders", 1)
	v.produce("orders", 10, 1)
	v.archive()
	v.damage(1)
	address, stop := v.serve()
	cl, err := kgo.NewClient(kgo.SeedBrokers(address), kgo.ConsumePartitions(map[string]map[int32]kgo.Offset{"orders": {0: kgo.NewOffset().AtStart()}}),
		kgo.KeepRetryableFetchErrors())
	v.must(err)
	defer cl.Close()
	if err := cl.PollFetches(t.Context()).Err(); !errors.Is(err, kerr.CorruptMessage) {
		t.Error(err)
	}
	stop().Contains("orders/0 from offset 0 to 9", "exit code 5")
}

//lockstep:race
func TestServe_ShowsATimeAndSomeTopics(t *testing.T) {
	t.Parallel()
	v, src, _ := fakeVault(t)
	v.topic("orders", 1)
	v.topic("users", 1)
	v.produce("orders", 10, 1)
	early := v.archive()
	v.produce("orders", 10, 2)
	v.must(src.DeleteRecords("orders", 0, 5))
	v.archive()
	for flags, want := range map[string]string{"": "[orders users] 5 20", "--include-expired": "[orders users] 0 20", "--topics or.* --at " + early: "[orders] 0 10"} {
		address, _ := v.serve(strings.Fields(flags)...)
		cl, err := kgo.NewClient(kgo.SeedBrokers(address))
		v.must(err)
		defer cl.Close()
		admin := kadm.NewClient(cl)
		topics, err := admin.ListTopics(t.Context())
		v.must(err)
		starts, err := admin.ListStartOffsets(t.Context())
		v.must(err)
		ends, err := admin.ListEndOffsets(t.Context())
		v.must(err)
		if got := fmt.Sprint(topics.Names(), starts["orders"][0].Offset, ends["orders"][0].Offset); got != want {
			t.Errorf("%q: topics, start and end are %s, want %s", flags, got, want)
		}
	}
	v.read(3, "serve", "--topics", "none").Contains(`no topic matches "none"`)
	v.read(2, "serve", "--at", "").Contains("--at is empty")
}

// There is no archive, so a command that accepted the address would fail before it could listen.
//
//lockstep:race
func TestServe_RefusesOtherAddresses(t *testing.T) {
	t.Parallel()
	v := &vault{T: t}
	v.run(2, "archive", "serve", t.TempDir(), "--listen", "0.0.0.0:19092").Contains("not a loopback address", "no login")
}
