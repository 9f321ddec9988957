package deploytest

import (
	"encoding/json"
	"errors"
	"fmt"
	"math"
	"net/http"
	"net/url"
	"os"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"testing"
	"time"

	"lockstep/internal/test/kafkatest"
)

// scrapeInterval replaces the intervals of the configurations under test.
const scrapeInterval = 2 * time.Second

// prometheusServer is a running Prometheus with the rules of deploy/prometheus.
type prometheusServer struct {
	t       *testing.T
	address string
	started time.Time
}

var configuredInterval = regexp.MustCompile(`((?:scrape|evaluation)_interval): \w+`)

// startPrometheus runs the program with a configuration that names alerts.yml, until the test ends.
func startPrometheus(t *testing.T, program, config string) *prometheusServer {
	t.Helper()
	p, dir := &prometheusServer{t: t, address: kafkatest.Address(t), started: time.Now()}, t.TempDir()
	config = configuredInterval.ReplaceAllString(config, "$1: "+scrapeInterval.String())
	must(t, os.WriteFile(filepath.Join(dir, "prometheus.yml"), []byte(config), 0o600))
	must(t, os.WriteFile(filepath.Join(dir, "alerts.yml"), []byte(readFile(t, root+"/deploy/prometheus/alerts.yml")), 0o600))
	log := startServer(t, dir, program, "--config.file=prometheus.yml", "--web.listen-address="+p.address)
	kafkatest.Eventually(t, readyIn, func() (bool, string) {
		_, err := p.instant("up")
		return err == nil, fmt.Sprintf("%v\n%s", err, readFile(t, log))
	})
	return p
}

// prometheusGet requests a route of the HTTP API, and returns the response's data.
func prometheusGet[T any](p *prometheusServer, route string, params url.Values) (T, error) {
	var body struct {
		Status, Error string
		Warnings      []string
		Data          T
	}
	req, err := http.NewRequestWithContext(p.t.Context(), http.MethodGet, "http://"+p.address+"/api/v1/"+route+"?"+params.Encode(), nil)
	if err != nil {
		return body.Data, err
	}
	resp, err := http.DefaultClient.Do(req)
	if err != nil {
		return body.Data, err
	}
	defer resp.Body.Close()
	if err := json.NewDecoder(resp.Body).Decode(&body); err != nil {
		return body.Data, fmt.Errorf("%s: %w", resp.Status, err)
	}
	if body.Status != "success" || len(body.Warnings) > 0 {
		return body.Data, errors.New(body.Error + strings.Join(body.Warnings, "; "))
	}
	return body.Data, nil
}

// promSample is the value of a [time, "value"] pair.
type promSample float64

func (s *promSample) UnmarshalJSON(text []byte) error {
	var pair [2]json.RawMessage
	if err := json.Unmarshal(text, &pair); err != nil {
		return err
	}
	v, err := strconv.ParseFloat(strings.Trim(string(pair[1]), `"`), 64)
	*s = promSample(v)
	return err
}

// promSeries has a Value after an instant query, and Values after a range query.
type promSeries struct {
	Metric map[string]string
	Value  *promSample
	Values []promSample
}

// drawn reports whether Grafana could draw anything of the series.
func (s promSeries) drawn() bool {
	values := s.Values
	if s.Value != nil {
		values = []promSample{*s.Value}
	}
	for _, v := range values {
		if !math.IsNaN(float64(v)) && !math.IsInf(float64(v), 0) {
			return true
		}
	}
	return false
}

type promResult struct{ Result []promSeries }

func (p *prometheusServer) instant(expr string) ([]promSeries, error) {
	data, err := prometheusGet[promResult](p, "query", url.Values{"query": {expr}})
	return data.Result, err
}

// sinceStart runs a range query over the server's lifetime.
func (p *prometheusServer) sinceStart(expr string) ([]promSeries, error) {
	data, err := prometheusGet[promResult](p, "query_range", url.Values{
		"query": {expr}, "start": {p.started.Format(time.RFC3339)}, "end": {time.Now().Format(time.RFC3339Nano)}, "step": {"1s"},
	})
	return data.Result, err
}

func (p *prometheusServer) labelValues(label, selector string) ([]string, error) {
	return prometheusGet[[]string](p, "label/"+label+"/values", url.Values{"match[]": {selector}})
}

// checkRules requires that every alert is loaded, and that its latest evaluation succeeded.
func (p *prometheusServer) checkRules() {
	p.t.Helper()
	loaded, err := prometheusGet[struct {
		Groups []struct {
			Rules []struct{ Name, Health, LastError string }
		}
	}](p, "rules", nil)
	must(p.t, err)
	health := map[string]string{}
	for _, g := range loaded.Groups {
		for _, r := range g.Rules {
			health[r.Name] = r.Health + r.LastError
		}
	}
	for _, g := range rules(p.t).Groups {
		for _, r := range g.Rules {
			if health[r.Alert] != "ok" {
				p.t.Errorf("the health of %s is %q", r.Alert, health[r.Alert])
			}
		}
	}
}
