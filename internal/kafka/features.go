package kafka

import (
	"context"
	"errors"
	"fmt"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// TransactionVersion returns the cluster's level of the feature transaction.version. Brokers leave out a feature of level 0, and
// before Kafka 4.0 they do not have it.
func TransactionVersion(ctx context.Context, c *Cluster) (int16, error) {
	ctx, cancel := c.deadline(ctx)
	defer cancel()
	req := kmsg.NewPtrApiVersionsRequest()
	req.ClientSoftwareName = "lockstep"
	req.ClientSoftwareVersion = "1"
	resp, err := req.RequestWith(ctx, c.admin)
	if err == nil {
		err = kerr.ErrorForCode(resp.ErrorCode)
	}
	if err == nil && resp.FinalizedFeaturesEpoch < 0 {
		err = errors.New("the broker reports none")
	}
	if err != nil {
		return 0, fmt.Errorf("read the features of cluster %s: %w", c.Name(), err)
	}
	for _, f := range resp.FinalizedFeatures {
		if f.Name == "transaction.version" {
			return f.MaxVersionLevel, nil
		}
	}
	return 0, nil
}
