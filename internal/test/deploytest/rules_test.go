package deploytest

import (
	"slices"
	"testing"

	"go.yaml.in/yaml/v3"
)

// Prometheus asks each node, and names it as the cluster does.
func TestPrometheus_ScrapesEveryNode(t *testing.T) {
	t.Parallel()
	var cfg struct {
		RuleFiles []string `yaml:"rule_files"`
		Scrape    []struct {
			Job    string `yaml:"job_name"`
			Static []struct {
				Targets []string
				Labels  map[string]string
			} `yaml:"static_configs"`
		} `yaml:"scrape_configs"`
	}
	if err := yaml.Unmarshal([]byte(readFile(t, root+"/deploy/prometheus/prometheus.yml")), &cfg); err != nil {
		t.Fatal(err)
	}
	if !slices.Equal(cfg.RuleFiles, []string{"alerts.yml"}) || len(cfg.Scrape) != 1 || cfg.Scrape[0].Job != "lockstep" {
		t.Fatalf("rules %q, jobs %+v", cfg.RuleFiles, cfg.Scrape)
	}
	nodes := map[string]string{}
	for _, s := range cfg.Scrape[0].Static {
		for _, target := range s.Targets {
			nodes[target] = s.Labels["node"]
		}
	}
	services := named(t, project(t), "lockstep-")
	for _, s := range services {
		if got := nodes[s.Name+":7482"]; got != value(s, "LOCKSTEP_NODE__ID") {
			t.Errorf("%s is scraped as node %q", s.Name, got)
		}
	}
	if len(nodes) != len(services) {
		t.Errorf("targets %v for %d nodes", nodes, len(services))
	}
}
