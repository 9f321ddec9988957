package probe

import "lockstep/internal/base/xslices"

// Promise is one of Lockstep's guarantees, and whether it holds on the target.
type Promise struct {
	Name  string `json:"promise"`
	Holds string `json:"holds"` // Yes, No or Unknown
	How   string `json:"how"`   // the mechanism that provides it, or the fact that failed or was not tried
}

// Whether a promise holds.
const (
	Yes     = "yes"
	No      = "no"
	Unknown = "unknown" // a fact that it needs could not be tried
)

// promises evaluates all promises. results holds Fact.Result by Fact.Name.
func promises(results map[string]string) []Promise {
	return []Promise{
		requireAll(promiseCopy, results, "sequences count the records, and headers pass through", factProducer, factFetched, factDuplicate, factSkip, factTimestamps),
		requireAll(promiseTranslate, results, "from the target's batch headers and the state topic", factHeaders, factCompacted),
		sealPromise(results),
		requireAll(promiseGaps, results, "the state topic stores the gaps", factCompacted),
	}
}

// requireAll evaluates a promise that holds only if every fact in needs is OK.
func requireAll(name string, results map[string]string, how string, needs ...string) Promise {
	p := Promise{Name: name, Holds: Yes, How: how}
	for _, need := range needs {
		switch {
		case results[need] == Failed:
			return Promise{name, No, "fails: " + need}
		case results[need] != OK && p.Holds == Yes:
			p.Holds, p.How = Unknown, "not tried: "+need
		}
	}
	return p
}

// sealPromise evaluates the promise of fencing. Either seal method is enough. With neither, only the new term's first batch
// fences the old term.
func sealPromise(results map[string]string) Promise {
	p := requireAll(promiseSeal, results, "", factEpoch, factInvisible)
	switch {
	case p.Holds != Yes:
		return p
	case results[factDirect] == OK:
		p.How = "seal: direct"
	case results[factTxn] == OK:
		p.How = "seal: by transaction, read back from each partition; Alter on the cluster allows the faster direct way from Kafka 3.8 on"
	default:
		p.Holds, p.How = No, "no seal: a stale writer is fenced only by the next batch (the facts show what would allow a seal)"
	}
	return p
}

// Broken returns the promises that do not hold, or whose result is unknown.
func (r Report) Broken() []Promise {
	return xslices.Filter(r.Promises, func(p Promise) bool { return p.Holds != Yes })
}
