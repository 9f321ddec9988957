package acl

import (
	"context"
	"errors"
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"lockstep/internal/kafka"
	"lockstep/topicsync/drift"
)

// Fenced returns the topics that have the DENY that Fence creates, from any client. A cluster without an authorizer has none.
func Fenced(ctx context.Context, c *kafka.Cluster, topics []string) ([]string, error) {
	have, err := Read(ctx, c)
	if errors.Is(err, kerr.SecurityDisabled) {
		return nil, nil
	}
	if err != nil {
		return nil, explainError(c, err)
	}
	return slices.DeleteFunc(slices.Clone(topics), func(t string) bool { return !slices.Contains(have, fenceACL(t)) }), nil
}

// Barred returns the topics that Lockstep's user on c may not write to. If a broker does not report authorized operations,
// writing counts as allowed.
func Barred(ctx context.Context, c *kafka.Cluster, topics []string) (barred []string, err error) {
	ctx, cancel := context.WithTimeout(ctx, requestTimeout)
	defer cancel()
	for chunk := range slices.Chunk(topics, perRequest) {
		req := kmsg.NewPtrMetadataRequest()
		req.IncludeTopicAuthorizedOperations = true
		for _, t := range chunk {
			x := kmsg.NewMetadataRequestTopic()
			x.Topic = kmsg.StringPtr(t)
			req.Topics = append(req.Topics, x)
		}
		resp, err := req.RequestWith(ctx, c.Admin())
		if err != nil {
			return nil, err
		}
		for _, t := range resp.Topics {
			if err := kerr.ErrorForCode(t.ErrorCode); drift.Denied(err) {
				barred = append(barred, *t.Topic)
				continue
			}
			const notReported = -2147483648
			if ops := t.AuthorizedOperations; t.Topic != nil && ops != notReported && ops&(1<<kmsg.ACLOperationWrite) == 0 {
				barred = append(barred, *t.Topic)
			}
		}
	}
	slices.Sort(barred)
	return barred, nil
}
