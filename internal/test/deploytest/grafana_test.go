package deploytest

import (
	"cmp"
	"encoding/json"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/VictoriaMetrics/metricsql"
	"go.yaml.in/yaml/v3"
)

// dashboard is the part of Grafana's JSON model that the tests read.
type dashboard struct {
	UID         string
	Editable    bool
	Panels      []dashboardPanel
	Templating  struct{ List []dashboardVariable }
	Annotations struct {
		List []struct {
			Name, Expr string
			Datasource dataSource
		}
	}
}

type dataSource struct{ Type, UID string }

type dashboardVariable struct {
	Name, Type, Definition, AllValue string
	Query                            json.RawMessage
	IncludeAll                       bool
	Datasource                       dataSource
}

type dashboardPanel struct {
	ID                       int
	Title, Type, Description string
	Datasource               dataSource
	GridPos                  struct{ X, Y, W, H int }
	Targets                  []panelTarget
	FieldConfig              struct {
		Defaults struct {
			NoValue    string
			Thresholds struct{ Steps []struct{ Color string } }
			Mappings   []valueMapping
		}
	}
}

type panelTarget struct {
	Expr, RefID, LegendFormat string
	Instant                   bool
	Datasource                dataSource
}

type valueMapping struct {
	Type    string
	Options json.RawMessage
}

type mappedValue struct{ Text, Color string }

// mapped returns the words that the panel shows in place of numbers.
func (p dashboardPanel) mapped(t *testing.T) map[float64]mappedValue {
	t.Helper()
	out := map[float64]mappedValue{}
	for _, m := range p.FieldConfig.Defaults.Mappings {
		if m.Type != "value" {
			continue
		}
		var options map[string]mappedValue
		must(t, json.Unmarshal(m.Options, &options))
		for number, shown := range options {
			v, err := strconv.ParseFloat(number, 64)
			must(t, err)
			out[v] = shown
		}
	}
	return out
}

func readDashboard(t *testing.T) (d dashboard) {
	t.Helper()
	must(t, json.Unmarshal([]byte(readFile(t, root+"/deploy/grafana/dashboards/lockstep.json")), &d))
	return d
}

// dashboardQuery is one request that Grafana sends for the dashboard.
type dashboardQuery struct {
	panelTarget
	name  string
	label string // of a variable, whose values are those of this label in the series that Expr selects
}

var labelValues = regexp.MustCompile(`^label_values\((.+), (\w+)\)$`)

func (d dashboard) queries() (out []dashboardQuery) {
	for _, v := range d.Templating.List {
		if m := labelValues.FindStringSubmatch(v.Definition); m != nil {
			out = append(out, dashboardQuery{panelTarget{Expr: m[1], Datasource: v.Datasource}, "variable " + v.Name, m[2]})
		}
	}
	for _, a := range d.Annotations.List {
		out = append(out, dashboardQuery{panelTarget: panelTarget{Expr: a.Expr, Datasource: a.Datasource}, name: "annotation " + a.Name})
	}
	for _, p := range d.Panels {
		for _, q := range p.Targets {
			out = append(out, dashboardQuery{panelTarget: q, name: p.Title + "/" + q.RefID})
		}
	}
	return out
}

// selection has the values chosen for the dashboard's variables. A variable without any is at All.
type selection map[string][]string

var variableUse = regexp.MustCompile(`\$\w+`)

// substitute replaces variables as Grafana does: All by the variable's allValue, and chosen values by a regular expression.
func (s selection) substitute(t *testing.T, expr string) string {
	t.Helper()
	values := map[string]string{"$__rate_interval": (4 * scrapeInterval).String(), "$__range": "3600s"}
	for _, v := range readDashboard(t).Templating.List {
		var chosen []string
		for _, c := range s[v.Name] {
			chosen = append(chosen, strings.ReplaceAll(regexp.QuoteMeta(c), `\`, `\\`))
		}
		text := cmp.Or(strings.Join(chosen, "|"), v.AllValue)
		if len(chosen) > 1 {
			text = "(" + text + ")"
		}
		values["$"+v.Name] = text
	}
	return variableUse.ReplaceAllStringFunc(expr, func(name string) string {
		if values[name] == "" {
			t.Fatalf("%s has no value in %s", name, expr)
		}
		return values[name]
	})
}

// topTiles are the titles of the first two rows, without the alerts.
var topTiles = []string{"Safe to fail over", "Recovery point", "Last good drill", "Last verification", "Failed over", "Split brain", "Source", "Target"}

func TestGrafana_OpensWithTheTilesOfTheManual(t *testing.T) {
	t.Parallel()
	d, page := readDashboard(t), readFile(t, root+"/docs/monitoring.md")
	if d.UID != "lockstep" || !d.Editable {
		t.Errorf("uid %q, editable %v", d.UID, d.Editable)
	}
	slices.SortFunc(d.Panels, func(a, b dashboardPanel) int { return cmp.Or(a.GridPos.Y-b.GridPos.Y, a.GridPos.X-b.GridPos.X) })
	for i, title := range append(slices.Clone(topTiles), "Firing alerts") {
		if d.Panels[i].Title != title || !strings.Contains(page, title) {
			t.Errorf("panel %d is %q; it must be %q, which docs/monitoring.md must explain", i+1, d.Panels[i].Title, title)
		}
		for _, shown := range d.Panels[i].mapped(t) {
			if !strings.Contains(page, "`"+shown.Text+"`") {
				t.Errorf("docs/monitoring.md does not explain %q of %q", shown.Text, title)
			}
		}
	}
}

// Without data, Grafana shows a tile's noValue in the colour of its first threshold. Over a range, it would show an old value.
// The queries return negative numbers for states that have no value.
func TestGrafana_NoTileShowsTheUnknownAsGood(t *testing.T) {
	t.Parallel()
	codes := regexp.MustCompile(`(-\d+) \* group`)
	for _, p := range readDashboard(t).Panels {
		if p.Type != "stat" {
			continue
		}
		defaults, mapped := p.FieldConfig.Defaults, p.mapped(t)
		if _, err := strconv.ParseFloat(defaults.NoValue, 64); err == nil || defaults.NoValue == "" || strings.Contains(defaults.Thresholds.Steps[0].Color, "green") {
			t.Errorf("without data, %q shows %q in %s", p.Title, defaults.NoValue, defaults.Thresholds.Steps[0].Color)
		}
		for _, q := range p.Targets {
			if !q.Instant {
				t.Errorf("%q needs an instant query", p.Title)
			}
			for _, m := range codes.FindAllStringSubmatch(q.Expr, -1) {
				code, err := strconv.ParseFloat(m[1], 64)
				must(t, err)
				if shown := mapped[code]; shown.Text == "" || strings.Contains(shown.Color, "green") {
					t.Errorf("%q shows %v as %+v", p.Title, code, shown)
				}
			}
		}
	}
}

func TestGrafana_EveryQueryFollowsTheVariables(t *testing.T) {
	t.Parallel()
	d, known, chosen := readDashboard(t), documented(t), dataSource{"prometheus", "${datasource}"}
	if v := d.Templating.List[0]; v.Name != "datasource" || v.Type != "datasource" || string(v.Query) != `"prometheus"` {
		t.Errorf("the first variable must choose the data source: %+v", v)
	}
	for _, v := range d.Templating.List[1:] {
		var sent struct{ Query string }
		must(t, json.Unmarshal(v.Query, &sent))
		// Without allValue, All stands for the values found, and so for none where the label does not exist.
		if !v.IncludeAll || v.AllValue != ".*" || sent.Query != v.Definition || !labelValues.MatchString(v.Definition) {
			t.Errorf("variable %s: All is %q, query %q, definition %q", v.Name, v.AllValue, sent.Query, v.Definition)
		}
	}
	for _, p := range d.Panels {
		if p.Type != "row" && p.Datasource != chosen {
			t.Errorf("%q has the data source %+v", p.Title, p.Datasource)
		}
	}
	for _, q := range d.queries() {
		if q.Datasource != chosen {
			t.Errorf("%s has the data source %+v", q.name, q.Datasource)
		}
		if q.label != "" {
			continue
		}
		e, err := metricsql.Parse(selection{"namespace": {"chosen"}, "service": {"chosen"}, "link": {"chosen"}}.substitute(t, q.Expr))
		must(t, err)
		metricsql.VisitAll(e, func(e metricsql.Expr) {
			m, ok := e.(*metricsql.MetricExpr)
			if !ok {
				return
			}
			name, f := lookUp(known, m)
			for _, label := range []string{"namespace", "service", "link"} {
				if f.labels[label] && !slices.ContainsFunc(m.LabelFilterss[0], func(l metricsql.LabelFilter) bool {
					return l.Label == label && l.IsRegexp && strings.HasPrefix(l.Value, "chosen")
				}) {
					t.Errorf("%s: %s ignores the variable %s", q.name, name, label)
				}
			}
		})
	}
}

func TestGrafana_PanelsFitTheGrid(t *testing.T) {
	t.Parallel()
	ids, cells := map[int]bool{}, map[[2]int]string{}
	for _, p := range readDashboard(t).Panels {
		if ids[p.ID] {
			t.Errorf("two panels have the id %d", p.ID)
		}
		ids[p.ID] = true
		if p.Title == "" || p.Type != "row" && (len(p.Targets) == 0 || p.Description == "") {
			t.Errorf("panel %d (%q) needs a title, a query and a description", p.ID, p.Title)
		}
		refs := map[string]bool{}
		for _, q := range p.Targets {
			if refs[q.RefID] || q.RefID == "" {
				t.Errorf("panel %q: two queries are called %q", p.Title, q.RefID)
			}
			refs[q.RefID] = true
		}
		for x := p.GridPos.X; x < p.GridPos.X+p.GridPos.W; x++ {
			for y := p.GridPos.Y; y < p.GridPos.Y+p.GridPos.H; y++ {
				if other := cells[[2]int{x, y}]; other != "" || x >= 24 {
					t.Fatalf("panel %q lies over %q, or beyond the grid, at %d, %d", p.Title, other, x, y)
				}
				cells[[2]int{x, y}] = p.Title
			}
		}
	}
}

// The data source and the dashboard are found where the compose file puts them.
func TestGrafana_Provisioning(t *testing.T) {
	t.Parallel()
	var sources struct {
		Datasources []struct{ UID, Type, URL string }
	}
	var providers struct {
		Providers []struct{ Options struct{ Path string } }
	}
	for file, into := range map[string]any{"datasources/prometheus.yml": &sources, "dashboards/lockstep.yml": &providers} {
		if err := yaml.Unmarshal([]byte(readFile(t, root+"/deploy/grafana/provisioning/"+file)), into); err != nil {
			t.Fatalf("%s: %v", file, err)
		}
	}
	p := project(t)
	grafana := p.Services["grafana"]
	if len(sources.Datasources) != 1 || sources.Datasources[0].Type != "prometheus" || sources.Datasources[0].URL != "http://prometheus:9090" {
		t.Fatalf("data sources %+v", sources)
	}
	if n := p.Services["prometheus"].Ports; len(n) != 1 || n[0].Target != 9090 {
		t.Errorf("prometheus listens on %+v", n)
	}
	mounted := map[string]string{}
	for _, v := range grafana.Volumes {
		mounted[v.Target] = v.Source
	}
	path := providers.Providers[0].Options.Path
	if !strings.HasSuffix(mounted[path], "/deploy/grafana/dashboards") || !strings.HasPrefix(value(grafana, "GF_DASHBOARDS_DEFAULT_HOME_DASHBOARD_PATH"), path+"/") {
		t.Errorf("dashboards are looked for in %s, and mounted are %v", path, mounted)
	}
	if !strings.HasSuffix(mounted["/etc/grafana/provisioning"], "/deploy/grafana/provisioning") {
		t.Errorf("nothing is provisioned: %v", mounted)
	}
}
