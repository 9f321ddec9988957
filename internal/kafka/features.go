package kafka

import (
	"context"
	"errors"
	"fmt"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// ErrNoFeatures says that a broker reports no feature levels at all.
var ErrNoFeatures = errors.New("the broker reports none")

// TransactionVersion returns the cluster's level of the feature transaction.version. Before Kafka 4.0, brokers do not have it.
func TransactionVersion(ctx context.Context, c *Cluster) (int16, error) {
	return FeatureLevel(ctx, c, "transaction.version")
}

// FeatureLevel returns the cluster's level of a feature. Brokers leave out a feature of level 0.
func FeatureLevel(ctx context.Context, c *Cluster, name string) (int16, error) {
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
		err = ErrNoFeatures
	}
	if err != nil {
		return 0, fmt.Errorf("read the features of cluster %s: %w", c.Name(), err)
	}
	for _, f := range resp.FinalizedFeatures {
		if f.Name == name {
			return f.MaxVersionLevel, nil
		}
	}
	return 0, nil
}
