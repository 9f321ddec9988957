package acl

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"lockstep/internal/kafka"
)

// Restore recreates the literal ACLs of source topics from those journalled for their mirrors, including staged ones. c is the
// source, and topics maps target names to source names. It returns how many ACLs were missing.
func (p *Part) Restore(ctx context.Context, c *kafka.Cluster, topics map[string]string) (int, error) {
	missing, err := p.ToRestore(ctx, c, topics)
	if err != nil || len(missing) == 0 {
		return 0, err
	}
	err = errors.Join(Create(ctx, c, missing)...)
	if errors.Is(err, kerr.SecurityDisabled) || kafka.Unsupported(err) { // explainError's remedies for these apply only to a fence
		return len(missing), fmt.Errorf("change ACLs on cluster %s: %w; create the topics' ACLs with its own tools", c.Name(), err)
	}
	return len(missing), explainError(c, err)
}

// ToRestore returns the ACLs that Restore would create.
func (p *Part) ToRestore(ctx context.Context, c *kafka.Cluster, topics map[string]string) ([]Binding, error) {
	have, err := Read(ctx, c)
	if errors.Is(err, kerr.SecurityDisabled) || kafka.Unsupported(err) {
		return nil, nil
	}
	if err != nil {
		return nil, explainError(c, err)
	}
	copies := slices.Collect(maps.Keys(topics))
	var missing []Binding
	for b := range p.o.Journal.all() {
		if !b.onOneOf(copies) || b.closes() {
			continue
		}
		b.Name = topics[b.Name]
		if !slices.Contains(have, b) {
			missing = append(missing, b)
		}
	}
	all := slices.Concat(have, missing)
	missing = slices.DeleteFunc(missing, func(b Binding) bool { // skip the READ that stage derives from an ALL
		whole := b
		whole.Operation = kmsg.ACLOperationAll
		return b.Operation == kmsg.ACLOperationRead && slices.Contains(all, whole)
	})
	sortForWrite(missing, true)
	return missing, nil
}
