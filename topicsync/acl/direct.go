package acl

import (
	"context"

	"lockstep/internal/kafka"
)

// Read returns all permissions of a cluster, sorted.
func Read(ctx context.Context, c *kafka.Cluster) ([]Binding, error) { return describeACLs(ctx, c) }

// Create creates permissions as they are, and returns what became of each. It is for operators: no link remembers them.
func Create(ctx context.Context, c *kafka.Cluster, bs []Binding) []error {
	return createACLs(ctx, c, bs)
}

// Remove removes permissions, and returns what became of each.
func Remove(ctx context.Context, c *kafka.Cluster, bs []Binding) []error {
	return deleteACLs(ctx, c, bs)
}
