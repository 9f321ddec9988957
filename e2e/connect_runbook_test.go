package e2e

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"

	"lockstep/internal/test/kafkatest"
)

// runbookLine returns the first line of the Connect runbook that matches a pattern, without its comment. The files that it
// has in /etc/kafka are in the scene's directory.
func (c *connectScene) runbookLine(pattern string) string {
	c.t.Helper()
	const runbook = "../docs/runbooks/connect.md"
	text, err := os.ReadFile(runbook)
	if err != nil {
		c.t.Fatal(err)
	}
	m := regexp.MustCompile(`(?m)^ *(` + pattern + `)(?: +#.*)?$`).FindSubmatch(text)
	if m == nil {
		c.t.Fatalf("%s has no line that matches %q", runbook, pattern)
	}
	return strings.ReplaceAll(string(m[1]), "/etc/kafka", c.dir)
}

// lockstep runs a command of the runbook, which must succeed, and confirms its prompt.
func (c *connectScene) lockstep(command string) result {
	c.t.Helper()
	args := strings.Fields(c.runbookLine("lockstep " + command))[1:]
	if args[1] == "run" {
		args = append(args, "--yes")
	}
	return c.s.command(args...).want(c.t, 0).show(c.t)
}

// curl runs the runbook's request for a path of the worker's REST API.
func (c *connectScene) curl(path string) string {
	c.t.Helper()
	line := c.runbookLine(`curl .*` + regexp.QuoteMeta(`"$CONNECT`+path+`"`))
	ctx, cancel := context.WithTimeout(c.t.Context(), kafkatest.Deadline(30*time.Second))
	defer cancel()
	cmd := exec.CommandContext(ctx, "sh", "-c", line)
	cmd.Dir, cmd.Env = c.dir, []string{"PATH=" + os.Getenv("PATH"), "CONNECT=" + c.worker.URL(), "no_proxy=*"}
	out, err := cmd.CombinedOutput()
	if err != nil {
		c.t.Fatalf("%s: %v\n%s", line, err, out)
	}
	return string(out)
}

func (c *connectScene) writeFile(name, text string) {
	c.t.Helper()
	if err := os.WriteFile(filepath.Join(c.dir, name), []byte(text), 0o600); err != nil {
		c.t.Fatal(err)
	}
}

// startWorker starts Connect on a cluster, configured as the runbook says.
func (c *connectScene) startWorker(on *kafkatest.Cluster) {
	c.t.Helper()
	c.writeFile("brokers.properties", "bootstrap.servers="+strings.Join(on.Brokers(), ","))
	c.active = on
	c.worker = kafkatest.StartConnect(c.t, on, "value.converter.schemas.enable=false", c.runbookLine(`config.providers=.*`),
		c.runbookLine(`config.providers.file.class=.*`), c.runbookLine(`config.providers.file.param.*`))
}

var completeUpTo = regexp.MustCompile(`complete up to about (\S+Z)`)

// planRewind expects the plan's warning, and returns the time before which the runbook chooses an offset.
func (c *connectScene) planRewind() time.Time {
	c.t.Helper()
	c.s.command("failover", "plan", "dr", "-o", "json").says(c.t, `"connect_offsets_ahead"`)
	if m := completeUpTo.FindStringSubmatch(c.lockstep("failover plan dr").stdout); m != nil {
		complete, err := time.Parse(time.RFC3339, m[1])
		if err != nil {
			c.t.Fatal(err)
		}
		return complete
	}
	lastCopied := make([]time.Time, changesPartitions)
	for _, r := range c.records(c.dst, changesTopic) {
		lastCopied[r.Partition] = r.Timestamp
	}
	return slices.MinFunc(lastCopied, time.Time.Compare)
}

// rewind sets Debezium back to the last offset that it stored before a time.
func (c *connectScene) rewind(before time.Time) {
	c.t.Helper()
	c.curl("/connectors/shop/stop")
	kafkatest.Eventually(c.t, 30*time.Second, func() (bool, string) {
		status := c.curl("/connectors?expand=status")
		return strings.Contains(status, `"STOPPED"`), status
	})
	c.writeFile("offsets.json", c.offsetsBefore(before))
	c.curl("/connectors/shop/offsets")
	c.curl("/connectors/shop/resume")
}

var listedOffset = regexp.MustCompile(`(?m)^CreateTime:(\d+)\t\["shop",(.*)\]\t(.*)$`)

// offsetsBefore lists the stored offsets as the runbook does, and returns its offsets.json.
func (c *connectScene) offsetsBefore(before time.Time) (body string) {
	c.t.Helper()
	_, args, _ := strings.Cut(c.runbookLine(`kafka-console-consumer.sh .*`), `--bootstrap-server "$TARGET"`)
	listed, _ := c.active.RunTool(c.t, "org.apache.kafka.tools.consumer.ConsoleConsumer", strings.Fields(args)...)
	for _, m := range listedOffset.FindAllStringSubmatch(listed, -1) {
		if stored, err := strconv.ParseInt(m[1], 10, 64); err == nil && stored < before.UnixMilli() {
			body = fmt.Sprintf(`{"offsets": [{"partition": %s, "offset": %s}]}`, m[2], m[3])
		}
	}
	if body == "" {
		c.t.Fatalf("no offset was stored before %d:\n%s", before.UnixMilli(), listed)
	}
	c.t.Log("offsets.json:", body)
	return body
}
