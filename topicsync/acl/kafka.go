package acl

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"lockstep/internal/kafka"
	"lockstep/topicsync/drift"
)

const (
	requestTimeout = 15 * time.Second
	// perRequest bounds the ACLs or topics in one request.
	perRequest = 500
)

// Read returns all ACLs of a cluster, sorted.
func Read(ctx context.Context, c *kafka.Cluster) ([]Binding, error) {
	ctx, cancel := context.WithTimeout(ctx, requestTimeout)
	defer cancel()
	resources, err := c.DescribeACLs(ctx, kmsg.ACLResourceTypeAny, kmsg.ACLResourcePatternTypeAny, nil)
	if err != nil {
		return nil, err
	}
	var out []Binding
	for _, r := range resources {
		for _, a := range r.ACLs {
			out = append(out, Binding{Type: r.ResourceType, Name: r.ResourceName, Pattern: r.ResourcePatternType, Principal: a.Principal, Host: a.Host,
				Operation: a.Operation, Deny: a.PermissionType == kmsg.ACLPermissionTypeDeny})
		}
	}
	slices.SortFunc(out, Binding.compare)
	return out, nil
}

func permissionType(b Binding) kmsg.ACLPermissionType {
	if b.Deny {
		return kmsg.ACLPermissionTypeDeny
	}
	return kmsg.ACLPermissionTypeAllow
}

// Create creates ACLs untranslated, and returns one error or nil for each. It records them in no link's journal.
func Create(ctx context.Context, c *kafka.Cluster, bs []Binding) []error {
	return inChunks(bs, func(bs []Binding, errs []error) error {
		ctx, cancel := context.WithTimeout(ctx, requestTimeout)
		defer cancel()
		req := kmsg.NewPtrCreateACLsRequest()
		for _, b := range bs {
			x := kmsg.NewCreateACLsRequestCreation()
			x.ResourceType = b.Type
			x.ResourceName = b.Name
			x.ResourcePatternType = b.Pattern
			x.Principal = b.Principal
			x.Host = b.Host
			x.Operation = b.Operation
			x.PermissionType = permissionType(b)
			req.Creations = append(req.Creations, x)
		}
		resp, err := req.RequestWith(ctx, c.Controller())
		if err != nil {
			return kafka.NameRequest(kmsg.CreateACLs, err)
		}
		for i := range min(len(bs), len(resp.Results)) {
			errs[i] = drift.BrokerError(resp.Results[i].ErrorCode, resp.Results[i].ErrorMessage)
		}
		return nil
	})
}

// Remove deletes ACLs, and returns one error or nil for each.
func Remove(ctx context.Context, c *kafka.Cluster, bs []Binding) []error {
	return inChunks(bs, func(bs []Binding, errs []error) error {
		ctx, cancel := context.WithTimeout(ctx, requestTimeout)
		defer cancel()
		req := kmsg.NewPtrDeleteACLsRequest()
		for _, b := range bs {
			f := kmsg.NewDeleteACLsRequestFilter()
			f.ResourceType = b.Type
			f.ResourceName = kmsg.StringPtr(b.Name)
			f.ResourcePatternType = b.Pattern
			f.Principal = kmsg.StringPtr(b.Principal)
			f.Host = kmsg.StringPtr(b.Host)
			f.Operation = b.Operation
			f.PermissionType = permissionType(b)
			req.Filters = append(req.Filters, f)
		}
		resp, err := req.RequestWith(ctx, c.Controller())
		if err != nil {
			return kafka.NameRequest(kmsg.DeleteACLs, err)
		}
		for i := range min(len(bs), len(resp.Results)) {
			r := resp.Results[i]
			errs[i] = drift.BrokerError(r.ErrorCode, r.ErrorMessage)
			for _, m := range r.MatchingACLs {
				if err := drift.BrokerError(m.ErrorCode, m.ErrorMessage); err != nil && errs[i] == nil {
					errs[i] = err
				}
			}
		}
		return nil
	})
}

// inChunks calls send for at most perRequest ACLs at a time. send sets each ACL's result; an ACL that the response omits gets
// an error.
func inChunks(bs []Binding, send func([]Binding, []error) error) []error {
	errs := make([]error, len(bs))
	for i := range errs {
		errs[i] = fmt.Errorf("the ACL is missing from the broker's response: %w", kerr.UnknownServerError)
	}
	for from := 0; from < len(bs); from += perRequest {
		to := min(from+perRequest, len(bs))
		if err := send(bs[from:to], errs[from:to]); err != nil {
			for i := range errs[from:to] {
				errs[from+i] = err
			}
		}
	}
	return errs
}
