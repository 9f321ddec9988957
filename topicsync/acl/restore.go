package acl

import (
	"context"
	"errors"
	"maps"
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"lockstep/internal/kafka"
)

// Restore gives topics of the source again what their copies' permissions, also the staged ones, tell of them. c is the source,
// and topics has its names by those on the target. It returns how many permissions were missing.
func (p *Part) Restore(ctx context.Context, c *kafka.Cluster, topics map[string]string) (int, error) {
	missing, err := p.ToRestore(ctx, c, topics)
	if err != nil || len(missing) == 0 {
		return 0, err
	}
	return len(missing), explainError(c, errors.Join(createACLs(ctx, c, missing)...))
}

// ToRestore returns the ACLs that Restore would create.
func (p *Part) ToRestore(ctx context.Context, c *kafka.Cluster, topics map[string]string) ([]Binding, error) {
	have, err := describeACLs(ctx, c)
	if errors.Is(err, kerr.SecurityDisabled) || kafka.Unsupported(err) {
		return nil, nil
	}
	if err != nil {
		return nil, explainError(c, err)
	}
	copies := slices.Collect(maps.Keys(topics))
	var missing []Binding
	for b := range p.o.Journal.all() {
		if !b.onOneOf(copies) {
			continue
		}
		b.Name = topics[b.Name]
		if !slices.Contains(have, b) {
			missing = append(missing, b)
		}
	}
	all := slices.Concat(have, missing)
	missing = slices.DeleteFunc(missing, func(b Binding) bool { // of one for everything, the copy has reading at once
		whole := b
		whole.Operation = kmsg.ACLOperationAll
		return b.Operation == kmsg.ACLOperationRead && slices.Contains(all, whole)
	})
	sortForWrite(missing, true)
	return missing, nil
}
