package demo

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strconv"
	"strings"

	"lockstep/api"
	"lockstep/internal/app/ui"
	"lockstep/internal/base/recordjson"
	"lockstep/internal/base/xslices"
)

// turnRound makes the old primary, which has what it had on its disks, the standby of the backup.
func (d *demo) turnRound(ctx context.Context) error {
	if err := d.primary.start(); err != nil {
		return err
	}
	if err := d.primary.forgetsMembers(ctx); err != nil {
		return err
	}
	if err := d.run(ctx, "failback", "run", demoLink, "--quiet", "1", "--yes"); err != nil {
		return err
	}
	if err := d.copier.start(ctx); err != nil {
		return err
	}
	if err := d.copier.copied(ctx, demoWayBack, func(l api.Lane) bool { return l.CopiedRecords > 0 }); err != nil {
		return err
	}
	return d.run(ctx, "links", "list")
}

// goHome moves the shop to the primary again.
func (d *demo) goHome(ctx context.Context) error {
	if err := d.shop.close(); err != nil {
		return err
	}
	if err := d.run(ctx, "failover", "run", demoWayBack, "--planned", "--quiet", "1", "--yes"); err != nil {
		return err
	}
	return d.moveShop(ctx, d.primary, steadyWorkload(), true)
}

// compare makes the backup the standby again, and holds both clusters against each other. Only the primary may have more: what the
// first failback has exported.
func (d *demo) compare(ctx context.Context) error {
	if err := d.run(ctx, "failback", "run", demoWayBack, "--quiet", "1", "--yes"); err != nil {
		return err
	}
	if err := d.shop.close(); err != nil {
		return err
	}
	ends, err := endsOf(ctx, d.primary.brokers)
	if err != nil {
		return err
	}
	if err := d.copier.copied(ctx, demoLink, func(l api.Lane) bool { return l.SourceOffset >= ends[demoPart{l.Topic, l.Partition}] }); err != nil {
		return err
	}
	exported, err := readExport(d.copier.dir)
	if err != nil {
		return err
	}
	all, err := compareSides(ctx, d.primary.brokers, d.backup.brokers)
	if err != nil {
		return err
	}
	rows := &ui.Table{Head: []string{"PARTITION", "SAME ON BOTH", "ONLY ON PRIMARY", "EXPORTED", "ONLY ON BACKUP"}}
	for _, p := range allParts() {
		c := all[p]
		rows.Add(p.String(), strconv.Itoa(len(c.both)), strconv.Itoa(len(c.onlyA)), strconv.Itoa(len(exported[p])), strconv.Itoa(len(c.onlyB)))
		if wrong := c.explained(exported[p]); wrong != nil {
			err = errors.Join(err, fmt.Errorf("%s: %w", p, wrong))
		}
	}
	if err := errors.Join(d.showTable(rows), err); err != nil {
		return err
	}
	d.say("Every check held.")
	return nil
}

// readExport returns the offsets of the records that a failback has exported.
func readExport(dir string) (map[demoPart]map[int64]bool, error) {
	files, err := filepath.Glob(filepath.Join(dir, "lockstep-tail-*.jsonl"))
	if err != nil {
		return nil, err
	}
	out := make(map[demoPart]map[int64]bool)
	for _, file := range files {
		text, err := os.ReadFile(file)
		if err != nil {
			return nil, err
		}
		for line := range strings.Lines(string(text)) {
			var r recordjson.Line
			if err := json.Unmarshal([]byte(line), &r); err != nil {
				return nil, fmt.Errorf("%s: %w", file, err)
			}
			p := demoPart{r.Topic, r.Partition}
			xslices.PutIn(out, p, r.Offset, true)
		}
	}
	return out, nil
}
