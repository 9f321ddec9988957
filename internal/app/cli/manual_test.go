package cli

import (
	"bytes"
	"context"
	"fmt"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kfake"

	"lockstep/internal/app/cli/command"
	"lockstep/internal/app/manual"
	"lockstep/internal/test/kafkatest"
)

// operator has what the manual's examples assume: a directory whose lockstep.yaml has the links dr and dr-back between primary and
// backup, a service, the topics orders and payments, and the group billing. A shell runs the commands of one page there.
type operator struct {
	t               *testing.T
	dir             string
	primary, backup *kafkatest.Fake
	address, disk   string   // of primary's broker
	orders          []string // the values that topic orders should have
	stop            func()   // stops the service

	page    string
	pending []string // the commands of the sections that the test follows, which it has yet to run
	// own are the reader's values for the page's examples, such as a time, as pairs for a strings.Replacer.
	own []string
}

const manualConfig = `api: {listen: %q}
clusters: {primary: {brokers: [%q]}, backup: {brokers: %q}}
links:
  - {name: dr, source: primary, target: backup, topics: {include: [".*"]}, groups: {interval: 500ms, max_rewind: 4}}
  - {name: dr-back, source: backup, target: primary, topics: {include: [".*"]}, reverse_of: dr, groups: {interval: 500ms}}
`

// newOperator starts the service with more configuration, and waits until everything is copied.
func newOperator(t *testing.T, more string) *operator {
	t.Helper()
	o := &operator{t: t, dir: t.TempDir(), address: kafkatest.Address(t), disk: t.TempDir()}
	o.startPrimary()
	o.backup = kafkatest.NewFake(t, kfake.NumBrokers(1), kfake.ClusterID("backup"))
	o.write("lockstep.yaml", fmt.Sprintf(manualConfig, kafkatest.Address(t), o.address, o.backup.Brokers())+more)
	linkProgram(t, o.dir)
	o.addTopic("payments", "settlement")
	o.orders = o.addTopic("orders", "billing")
	if strings.Contains(more, "vault.key") {
		o.sh("lockstep archive keygen vault.key")
	}
	o.serve("lockstep run")
	holds(t, o.awaitMirror("orders"), "orders", o.orders...)
	awaitAt(t, o.backup, "billing", "orders", 15)
	awaitAt(t, o.backup, "settlement", "payments", 15)
	o.await("lockstep status", "dr: safe to fail over: yes")
	return o
}

// linkProgram makes the test binary the command lockstep in dir.
func linkProgram(t *testing.T, dir string) {
	t.Helper()
	program, err := os.Executable()
	if err == nil {
		err = os.Symlink(program, filepath.Join(dir, "lockstep"))
	}
	if err != nil {
		t.Fatal(err)
	}
}

func (o *operator) startPrimary() {
	o.t.Helper()
	o.primary = kafkatest.NewFake(o.t, kfake.NumBrokers(1), kfake.ClusterID("primary"), kfake.DataDir(o.disk),
		kfake.ListenFn(func(network, _ string) (l net.Listener, err error) {
			// A process that another test is just starting may still have a copy of the previous listener.
			kafkatest.Eventually(o.t, 30*time.Second, func() (bool, string) {
				l, err = net.Listen(network, o.address)
				return err == nil, fmt.Sprint(err)
			})
			return l, err
		}))
}

// addTopic creates a topic of 20 records on primary, of which the group has read 15.
func (o *operator) addTopic(topic, group string) []string {
	o.t.Helper()
	records, written := numbered(topic, 20)
	kafkatest.Topic(o.t, o.primary, kafkatest.TopicOptions{Name: topic, Partitions: 1})
	for _, r := range records {
		r.Timestamp = time.Now()
	}
	kafkatest.Produce(o.t, o.primary, topic, 0, records)
	commitOne(o.t, o.primary, group, topic, 15)
	return written
}

func (o *operator) awaitMirror(topic string) *kafkatest.Fake {
	o.t.Helper()
	kafkatest.Eventually(o.t, 30*time.Second, func() (bool, string) { return o.backup.TopicInfo(topic) != nil, "no mirror of " + topic })
	return o.backup
}

func (o *operator) writeOrders(c kafkatest.Target, prefix string) []string {
	o.t.Helper()
	records, written := numbered(prefix, 3)
	kafkatest.Produce(o.t, c, "orders", 0, records)
	return written
}

// copies checks that new orders get from one cluster to the other, which then has all of them once.
func (o *operator) copies(from, to kafkatest.Target) {
	o.t.Helper()
	o.orders = append(o.orders, o.writeOrders(from, fmt.Sprint("after-", len(o.orders)))...)
	holds(o.t, to, "orders", o.orders...)
}

func (o *operator) write(name, text string) {
	o.t.Helper()
	if err := os.WriteFile(filepath.Join(o.dir, name), []byte(text), 0o700); err != nil {
		o.t.Fatal(err)
	}
}

func (o *operator) shell(ctx context.Context, line string) *exec.Cmd {
	cmd := exec.CommandContext(ctx, "sh", "-c", line)
	cmd.Dir, cmd.Env = o.dir, append(os.Environ(), "PATH="+o.dir+string(os.PathListSeparator)+os.Getenv("PATH"))
	return cmd
}

// serve runs a command until o.stop is called or the test ends.
func (o *operator) serve(line string) {
	o.t.Helper()
	var log bytes.Buffer
	ctx, cancel := context.WithCancel(context.WithoutCancel(o.t.Context()))
	cmd := o.shell(ctx, "exec "+line)
	cmd.Stderr, cmd.WaitDelay = &log, time.Minute
	cmd.Cancel = func() error { return cmd.Process.Signal(syscall.SIGTERM) }
	if err := cmd.Start(); err != nil {
		o.t.Fatal(err)
	}
	o.stop = sync.OnceFunc(func() {
		cancel()
		if err := cmd.Wait(); o.t.Failed() {
			o.t.Logf("%s: %v\n%s", line, err, &log)
		}
	})
	o.t.Cleanup(o.stop)
}

// try runs a command line. It confirms the prompt, and shortens the wait for producers, of which the test has none.
func (o *operator) try(line string) (string, error) {
	line = strings.NewReplacer(o.own...).Replace(line)
	if c, _, err := newRoot(&command.Env{}).Find(arguments(line)[1:]); err == nil && c.Flag("yes") != nil && c.Name() != "verify" && !strings.Contains(line, "--dry-run") {
		line += " --yes"
	}
	if strings.Contains(line, "--planned") || strings.Contains(line, "failover discard") || strings.Contains(line, "failback run") && !strings.Contains(line, "--topics") {
		line += " --quiet 0.3"
	}
	out, err := o.shell(o.t.Context(), line).CombinedOutput()
	return string(out), err
}

// sh runs a command line that must succeed and print the texts.
func (o *operator) sh(line string, texts ...string) string {
	o.t.Helper()
	out, err := o.try(line)
	if o.t.Logf("$ %s\n%s", line, out); err != nil || !saysAll(out, texts) {
		o.t.Fatalf("%s: %v; want %q", line, err, texts)
	}
	return out
}

// await repeats a command line until it succeeds and prints the texts.
func (o *operator) await(line string, texts ...string) (out string) {
	o.t.Helper()
	kafkatest.Eventually(o.t, 30*time.Second, func() (bool, string) {
		var err error
		out, err = o.try(line)
		return err == nil && saysAll(out, texts), fmt.Sprintf("%s: %v; want %q in:\n%s", line, err, texts, out)
	})
	return out
}

func saysAll(out string, texts []string) bool {
	out = strings.Join(strings.Fields(out), " ")
	return !slices.ContainsFunc(texts, func(text string) bool { return !strings.Contains(out, text) })
}

var (
	printedLine  = regexp.MustCompile(`^(?:\$ )?(lockstep .*?|kafka-[a-z-]+\.sh .*?)(?: +#.*)?$`)
	headingLine  = regexp.MustCompile(`^#+ (.*)`)
	fencedBlocks = regexp.MustCompile("(?ms)^ *```(\\w*)\n(.*?)^ *```")
)

func pageText(t *testing.T, page string) string {
	t.Helper()
	text, err := manual.Text(page)
	if err != nil {
		t.Fatal(err)
	}
	return text
}

// printedCommands returns the commands of Lockstep and of Kafka in a page's code blocks, by the heading above them.
func printedCommands(t *testing.T, page string) map[string][]string {
	t.Helper()
	out, heading, code := map[string][]string{}, "", false
	for line := range strings.Lines(strings.ReplaceAll(pageText(t, page), "\\\n", "")) {
		line = strings.TrimSpace(line)
		if strings.HasPrefix(line, "```") {
			code = !code
		} else if m := headingLine.FindStringSubmatch(line); m != nil && !code {
			heading = m[1]
		} else if m := printedLine.FindStringSubmatch(line); m != nil && code {
			out[heading] = append(out[heading], m[1])
		}
	}
	return out
}

// follow makes the test run every command under these headings, in order.
func (o *operator) follow(page string, headings ...string) {
	o.t.Helper()
	o.page = page
	for _, heading := range headings {
		commands := printedCommands(o.t, page)[heading]
		if len(commands) == 0 {
			o.t.Fatalf("%s has no commands under %q", page, heading)
		}
		o.pending = append(o.pending, commands...)
	}
	o.t.Cleanup(func() {
		if len(o.pending) > 0 && !o.t.Failed() {
			o.t.Errorf("the test does not run these commands of %s: %q", page, o.pending)
		}
	})
}

// next returns the page's next command, which must have that start.
func (o *operator) next(start string) string {
	o.t.Helper()
	if len(o.pending) == 0 || !strings.HasPrefix(o.pending[0], start) {
		o.t.Fatalf("the test expects %q, but %s continues with %q", start, o.page, o.pending)
	}
	line := o.pending[0]
	o.pending = o.pending[1:]
	return line
}

// run runs the page's next command of Lockstep.
func (o *operator) run(start string, texts ...string) string {
	o.t.Helper()
	return o.sh(o.next("lockstep "+start), texts...)
}

// watch repeats the page's next command of Lockstep until it prints the texts.
func (o *operator) watch(start string, texts ...string) string {
	o.t.Helper()
	return o.await(o.next("lockstep "+start), texts...)
}

// quoted returns a command that the page has in a sentence.
func (o *operator) quoted(line string) string {
	o.t.Helper()
	if !strings.Contains(pageText(o.t, o.page), "`"+line+"`") {
		o.t.Fatalf("%s does not have `%s`", o.page, line)
	}
	return line
}
