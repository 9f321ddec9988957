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
	Warning Result = "warning" // passed, but needs an operator's attention
	NotRun  Result = "not_run" // the check could not be run, so nothing is known
	Failed  Result = "failed"
)

// String returns the result for display.
func (r Result) String() string {
	if r == NotRun {
		return "could not be run"
	}
	return string(r)
}

// severity is higher for a worse result.
func (r Result) severity() int { return slices.Index([]Result{OK, Warning, NotRun, Failed}, r) }

// worse returns the worse of two results.
func worse(a, b Result) Result {
	if a.severity() >= b.severity() {
		return a
	}
	return b
}

// Report is the result of a drill.
type Report struct {
	ID      string    `json:"id"`
	Link    string    `json:"link"`
	Source  string    `json:"source"`
	Target  string    `json:"target"`
	At      time.Time `json:"at"`      // start time
	Seconds float64   `json:"seconds"` // duration
	By      string    `json:"by"`
	Result  Result    `json:"result"` // the worst result of any check
	Seed    uint32    `json:"seed"`   // selects the sample of offsets and groups
	Checks  []Check   `json:"checks"`
	RPO     RPO       `json:"rpo"`
	RTO     RTO       `json:"rto"`
	// LeftBehind are the topics and groups on the target that could not be deleted.
	LeftBehind []string `json:"left_behind,omitempty"`
}

// Check is the result of one check of a drill.
type Check struct {
	Name     string    `json:"check"` // one of the Check… constants
	Result   Result    `json:"result"`
	Detail   string    `json:"detail"` // a one-line summary
	Findings []Finding `json:"findings,omitempty"`
	More     int       `json:"more_findings,omitempty"` // the number of findings that are not listed
	Seconds  float64   `json:"seconds"`
}

// Finding is a problem that a check found, an item that it could not check, or, with the result OK, a remark.
type Finding struct {
	Result Result `json:"result"`
	Group  string `json:"group,omitempty"` // by its name on the source
	Place  string `json:"place,omitempty"` // the subject, such as a source partition, a topic config or a user
	Detail string `json:"detail"`
	Remedy string `json:"remedy,omitempty"`
}

// RPO is the loss if the source had failed during the drill. A nil field is not known.
type RPO struct {
	Records *int64   `json:"records"`
	Seconds *float64 `json:"seconds"`
}

// RTO is the estimated duration of a failover, without decisions, hooks and the applications' own time. Seconds is nil if a
// part could not be measured.
type RTO struct {
	Seconds *float64 `json:"seconds"`
	Parts   []Part   `json:"parts"`
}

// Part is the estimated duration of one phase of a failover.
type Part struct {
	Name    string   `json:"part"`
	Seconds *float64 `json:"seconds"`
	How     string   `json:"how"` // how Seconds was measured or computed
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

// findings collects the findings of one check.
type findings []Finding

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

// check returns a Check with the worst maxFindings findings, the worst first.
func (f findings) check(name, detail string) Check {
	c := Check{Name: name, Result: f.result(), Detail: truncate(detail)}
	all := slices.Clone(f)
	slices.SortStableFunc(all, func(a, b Finding) int {
		return cmp.Or(cmp.Compare(b.Result.severity(), a.Result.severity()), cmp.Compare(a.Group, b.Group), cmp.Compare(a.Place, b.Place))
	})
	shown := all[:min(len(all), maxFindings)]
	for _, x := range shown {
		x.Group = truncate(x.Group)
		x.Place = truncate(x.Place)
		x.Detail = truncate(x.Detail)
		x.Remedy = truncate(x.Remedy)
		c.Findings = append(c.Findings, x)
	}
	c.More = len(all) - len(shown)
	return c
}

// truncate shortens a text to about maxText bytes. A character that JSON may escape as \uXXXX counts six bytes more.
func truncate(text string) string {
	size := 0
	for i, r := range text {
		size += utf8.RuneLen(r)
		if !strconv.IsPrint(r) || strings.ContainsRune("<>&\u2028\u2029\ufffd", r) {
			size += 6
		}
		if size > maxText {
			return text[:i] + "…"
		}
	}
	return text
}
