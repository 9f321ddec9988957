package validate

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"lockstep/config"
	"lockstep/internal/app/cli/command"
	"lockstep/internal/base/phrase"
	"lockstep/internal/base/xslices"
	"lockstep/internal/kafka"
	"lockstep/internal/statelog"
	"lockstep/topicsync"
	"lockstep/topicsync/configs"
)

// newStateTopic adds what the target says to validate-only requests for a missing state topic. It reports whether the link would
// get one.
func (v *validator) newStateTopic(ctx context.Context, what string, l config.Link, log *statelog.Log) bool {
	mirrors, err := topicsync.Durability(ctx, l, v.clusters[l.Source])
	if err != nil {
		v.add(what, resultFailed, err.Error(), "")
		return false
	}
	fitted, err := log.Preview(ctx, mirrors)
	if err != nil {
		v.add(what, resultFailed, err.Error(), "")
		return false
	}
	result, detail := resultOK, log.Topic()+" does not exist yet and is created at the first start"
	var changes []string
	for _, r := range fitted.Rejected {
		instead, replaced := fitted.Configs[r.Key]
		if r.Key == kafka.KeyReplication && fitted.Replication > 0 {
			instead = fmt.Sprint(fitted.Replication)
		} else if !replaced {
			instead = "its default"
		}
		changes = append(changes, fmt.Sprintf("%s %s becomes %s", r.Key, r.Value, instead))
		if r.Key == configs.KeyMinISR {
			result = resultWarning
		}
	}
	if len(changes) > 0 {
		detail += "; as the target demands, " + strings.Join(changes, ", ")
	}
	v.add(what, result, detail, "")
	return true
}

// creation adds what the target says to validate-only requests for the mirrors and partitions that the link would create.
func (c *mirrorCheck) creation(ctx context.Context, wanted []topicsync.Wanted) {
	results := topicsync.Preview(ctx, c.link, c.pair.src, c.pair.dst, wanted, len(c.dst.Brokers))
	c.creationErrors(results)
	topics, why := make(map[string][]string), make(map[string]string) // by rejected config
	for _, r := range results {
		if r.Err != nil {
			continue
		}
		for _, left := range r.Left {
			if slices.Contains(r.Refused, left.Key) {
				topics[left.Key], why[left.Key] = append(topics[left.Key], r.Topic), left.Why
			}
		}
		if _, opened := r.Opened[configs.KeyRetention]; opened && !slices.Contains(r.Settings, topicsync.Setting{Key: configs.KeyRetention, Value: "-1"}) {
			c.pair.limited = append(c.pair.limited, r.Topic)
		}
	}
	c.fewerReplicas(wanted, results)
	for _, key := range command.SortedKeys(topics) {
		c.add(c.what, resultWarning, fmt.Sprintf("%s of %s is not copied: %s", key, phrase.List(topics[key]), why[key]),
			"add it to configs.exclude to accept that")
	}
}

// fewerReplicas notes new mirrors that get fewer replicas than their source topics, although the link does not ask for that.
func (c *mirrorCheck) fewerReplicas(wanted []topicsync.Wanted, results []topicsync.Result) {
	source := make(map[string]int, len(wanted))
	for _, w := range wanted {
		source[w.Src.Name], _ = w.Src.Replicas()
	}
	var topics []string
	most := int16(0)
	for _, r := range results {
		if r.Err == nil && !r.FixedReplication && r.Replication > 0 && int(r.Replication) < source[r.Topic] {
			topics, most = append(topics, r.Topic), max(most, r.Replication)
		}
	}
	if len(topics) > 0 {
		c.found = append(c.found, finding{What: "link " + c.link.Name + " replicas", Result: resultOK, main: true,
			Detail: fmt.Sprintf("the target allows a replication factor of only %d, which is lower than that of %s", most, phrase.List(topics))})
	}
}

// creationErrors adds one finding for each cause, since a missing ACL or a policy fails thousands of topics alike. An error without
// a remedy is one that a running link retries.
func (c *mirrorCheck) creationErrors(results []topicsync.Result) {
	byCause := make(map[string][]topicsync.Result)
	for _, r := range results {
		if r.Err == nil {
			continue
		}
		cause := r.Err
		if e, ok := errors.AsType[*topicsync.TopicError](r.Err); ok {
			cause = e.Err
		}
		byCause[cause.Error()] = append(byCause[cause.Error()], r)
	}
	for _, cause := range command.SortedKeys(byCause) {
		first, others := byCause[cause][0], xslices.Map(byCause[cause][1:], func(r topicsync.Result) string { return r.Topic })
		result, detail, remedy := resultWarning, "not checked: "+first.Err.Error(), ""
		if e, ok := errors.AsType[*topicsync.TopicError](first.Err); ok && e.Hint != "" {
			plain := *e
			plain.Hint = ""
			result, detail, remedy = resultFailed, plain.Error(), e.Hint
		}
		if len(others) > 0 {
			detail += "; the same for " + phrase.List(others)
		}
		c.add(c.what, result, detail, remedy)
	}
}
