package validate

import (
	"context"
	"fmt"

	"lockstep/internal/feature/cut"
	"lockstep/internal/kafka"
)

// transactions checks that a source allows transactions: whole.
func (v *validator) transactions(ctx context.Context, what, cluster string, src kafka.Meta) {
	switch version, err := kafka.TransactionVersion(ctx, v.clusters[cluster]); {
	case err != nil:
		v.add(what, resultWarning, "not checked: "+err.Error(), "make sure that the source is Kafka 4.0 or newer, with transaction.version=2")
	case version < 2:
		v.add(what, resultFailed, fmt.Sprintf("cluster %s has transaction.version=%d, with which no transaction can be kept whole", cluster, version),
			"on Kafka 4.0 or newer, run kafka-features.sh upgrade --feature transaction.version=2; or remove transactions: whole")
	case len(src.Topics[cut.OffsetsTopic].Parts) == 0:
		v.add(what, resultWarning, fmt.Sprintf("cluster %s does not show %s; that is normal only until it has a group", cluster, cut.OffsetsTopic),
			"grant READ on that topic; if the service hides it, remove transactions: whole")
	default:
		v.found = append(v.found, finding{What: what, Result: resultOK, main: true,
			Detail: fmt.Sprintf("transaction.version=%d; status names the producers that do not use it", version)})
	}
}

// linkTransactions also checks the target.
func (v *validator) linkTransactions(ctx context.Context, p *pair) {
	l, what := p.link, "link "+p.link.Name+" transactions"
	if !l.KeepsTransactions() {
		return
	}
	v.transactions(ctx, what, l.Source, v.metas[l.Source])
	if !p.unchecked && !p.seals.Any() {
		v.add(what, resultWarning, "cluster "+l.Target+" offers no seal, so no failover can promise whole transactions", "")
	}
}
