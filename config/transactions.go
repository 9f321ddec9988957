package config

// KeepsTransactions reports whether an unplanned failover is to leave only whole transactions.
func (l Link) KeepsTransactions() bool { return l.Transactions == TransactionsWhole }

// SyncFilter is Groups.Filter for syncing offsets. With transactions: whole, every group is a pipeline: any may commit in a
// transaction that a failover leaves out.
func (l Link) SyncFilter() (*GroupFilter, error) {
	if l.KeepsTransactions() {
		l.Groups.Pipelines = []string{"(?s).*"}
	}
	return l.Groups.Filter()
}

// checkTransactions rejects transactions: whole on link i unless it copies all committed records unchanged.
func (l *loader) checkTransactions(i int) {
	link, at := l.config.Links[i], path{"links", index(i), "transactions"}
	switch {
	case !link.KeepsTransactions():
	case link.Staging():
		l.reject(at, "whole is for failovers, which a staging link does not have", "all, or purpose: standby")
	case link.HasRules():
		l.reject(at, "whole cannot be combined with rules or unmasked, because it stores records on the target unmasked", "all, or a link without rules and unmasked")
	case link.Isolation == "read_uncommitted":
		l.reject(at, "whole cannot be combined with isolation: read_uncommitted, which copies open and aborted transactions", "all, or isolation: read_committed")
	case link.StopAt != "":
		l.reject(at, "whole cannot be combined with stop_at, which ends each partition on its own", "all, or a link without stop_at")
	}
}
