package acl

import (
	"context"

	"lockstep/internal/kafka"
)

// Read returns all ACLs of a cluster, sorted.
func Read(ctx context.Context, c *kafka.Cluster) ([]Binding, error) { return describeACLs(ctx, c) }

// Create creates ACLs untranslated, and returns one error or nil for each. It serves operators' commands, so no link's journal
// records them.
func Create(ctx context.Context, c *kafka.Cluster, bs []Binding) []error {
	return createACLs(ctx, c, bs)
}

// Remove deletes ACLs, and returns one error or nil for each.
func Remove(ctx context.Context, c *kafka.Cluster, bs []Binding) []error {
	return deleteACLs(ctx, c, bs)
}
