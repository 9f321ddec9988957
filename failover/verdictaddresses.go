package failover

import (
	"context"
	"fmt"

	"lockstep/internal/base/finding"
	"lockstep/internal/kafka"
	"lockstep/internal/model"
)

// AddressFindings returns a finding for each broker address of a cluster that leads to another broker. Groups and offsets that are
// read through such an address are incomplete or old, without any error. An address that is only shared is a warning.
func AddressFindings(ctx context.Context, c *kafka.Cluster) []model.Finding {
	ctx, cancel := context.WithTimeout(ctx, kafka.BrokerPatience)
	defer cancel()
	var out []model.Finding
	for _, wrong := range c.WrongAddresses(ctx) {
		kind := finding.WrongBroker
		if wrong.Unproven {
			kind = finding.SharedAddress
		}
		out = append(out, kind.About(fmt.Sprintf("on cluster %s, %v", c.Name(), wrong), model.Say(kafka.AddressRemedy), model.Subject{Name: wrong.Address}))
	}
	return out
}
