package drill

import (
	"cmp"
	"slices"
	"strconv"
	"strings"
	"time"
	"unicode/utf8"
)

// Result says how a check ended.
type Result string

// The results, from good to bad.
const (
	OK      Result = "ok"
	Warning Result = "warning" // it works, and somebody should know something
	NotRun  Result = "not_run" // it could not be tried, so nothing is known
	Failed  Result = "failed"
)

// String returns the words that people read.
func (r Result) String() string {
	if r == NotRun {
		return "could not be run"
	}
	return string(r)
}

// worse returns the worse of two results.
func worse(a, b Result) Result {
	order := []Result{OK, Warning, NotRun, Failed}
	if slices.Index(order, a) >= slices.Index(order, b) {
		return a
	}
	return b
}

// Report is what a drill found.
type Report struct {
	ID      string    `json:"id"`
	Link    string    `json:"link"`
	Source  string    `json:"source"`
	Target  string    `json:"target"`
	At      time.Time `json:"at"`      // when it began
	Seconds float64   `json:"seconds"` // how long it took
	By      string    `json:"by"`
	Result  Result    `json:"result"` // the worst of its checks'
	Seed    uint32    `json:"seed"`   // by which it was chosen what to look at, where that was not everything
	Checks  []Check   `json:"checks"`
	RPO     RPO       `json:"rpo"`
	RTO     RTO       `json:"rto"`
	// LeftBehind are names on the target that could not be removed.
	LeftBehind []string `json:"left_behind,omitempty"`
}

// Check is one thing that was tried.
type Check struct {
	Name     string    `json:"check"` // a Check… word
	Result   Result    `json:"result"`
	Detail   string    `json:"detail"` // what was seen, in numbers
	Findings []Finding `json:"findings,omitempty"`
	More     int       `json:"more_findings,omitempty"` // that are not listed
	Seconds  float64   `json:"seconds"`
}

// Finding is something that a check found wrong, or that it could not find out.
type Finding struct {
	Result Result `json:"result"`
	Group  string `json:"group,omitempty"` // by its name on the source
	Place  string `json:"place,omitempty"` // what it is about: a partition of the source, a setting, a user
	Detail string `json:"detail"`
	Remedy string `json:"remedy,omitempty"`
}

// RPO is what would have been missing on the target if the source had been gone at that moment; null is not known.
type RPO struct {
	Records *int64   `json:"records"`
	Seconds *float64 `json:"seconds"`
}

// RTO is how long a failover would take by what was measured, without decisions, hooks and the applications' own time. Seconds
// is null where a part could not be measured.
type RTO struct {
	Seconds *float64 `json:"seconds"`
	Parts   []Part   `json:"parts"`
}

// Part is one part of a failover.
type Part struct {
	Name    string   `json:"part"`
	Seconds *float64 `json:"seconds"`
	How     string   `json:"how"` // what was measured, and how it was reckoned
}

// The checks, in their order.
const (
	CheckPlan        = "plan"
	CheckTranslation = "translation"
	CheckRecords     = "records"
	CheckGroups      = "groups"
	CheckWrite       = "write"
	CheckSeal        = "seal"
	CheckPromotion   = "promotion"
	CheckRPO         = "rpo"
	CheckRTO         = "rto"
	CheckCleanup     = "cleanup"
)

const (
	// maxFindings is how many findings a check lists, and maxText how many bytes each text may have: a report has to fit into a
	// record of a megabyte, whatever went wrong.
	maxFindings = 20
	maxText     = 1000
)

// findings are what a check has found so far.
type findings []Finding

// add notes something about a position.
func (f *findings) add(r Result, group, place, detail string) {
	*f = append(*f, Finding{Result: r, Group: group, Place: place, Detail: detail})
}

// result is the worst of the findings.
func (f findings) result() Result {
	r := OK
	for _, x := range f {
		r = worse(r, x.Result)
	}
	return r
}

// check makes a check of the findings, the worst first.
func (f findings) check(name, detail string) Check {
	c := Check{Name: name, Result: f.result(), Detail: truncate(detail)}
	all := slices.Clone(f)
	slices.SortStableFunc(all, func(a, b Finding) int {
		if a.Result == b.Result {
			return cmp.Or(cmp.Compare(a.Group, b.Group), cmp.Compare(a.Place, b.Place))
		}
		if worse(a.Result, b.Result) == a.Result {
			return -1
		}
		return 1
	})
	shown := all[:min(len(all), maxFindings)]
	for _, x := range shown {
		x.Group, x.Place, x.Detail, x.Remedy = truncate(x.Group), truncate(x.Place), truncate(x.Detail), truncate(x.Remedy)
		c.Findings = append(c.Findings, x)
	}
	c.More = len(all) - len(shown)
	return c
}

// truncate shortens a text that is too long for a report. Characters that JSON writes as six count as six.
func truncate(text string) string {
	size := 0
	for i, r := range text {
		if size += utf8.RuneLen(r); !strconv.IsPrint(r) || strings.ContainsRune("<>&\u2028\u2029\ufffd", r) {
			size += 6
		}
		if size > maxText {
			return text[:i] + "…"
		}
	}
	return text
}
