package setup

import (
	_ "embed"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strconv"
	"strings"

	"lockstep/config"
	"lockstep/internal/base/xslices"
)

//go:embed lockstep.yaml.in
var layout string

const loginSample = `    # tls: {ca_file: ca.pem}
    # sasl: {mechanism: scram-sha-512, username: lockstep, password: "env:NAME"}
`

// render returns the text of the configuration. Its paths are absolute, so that it means the same in every directory.
func (o *options) render(file string) ([]byte, error) {
	dataDir, err := filepath.Abs(filepath.Join(filepath.Dir(file), "data"))
	if err != nil {
		return nil, fmt.Errorf("find the data directory: %w", err)
	}
	var clusters strings.Builder
	for _, c := range o.clusters {
		fmt.Fprintf(&clusters, "  %s:\n", c.Name)
		if c.Servers != "" {
			fmt.Fprintf(&clusters, "    brokers: %s\n", list(strings.Fields(strings.ReplaceAll(c.Servers, ",", " "))))
		}
		if c.Properties == "" {
			clusters.WriteString(loginSample)
			continue
		}
		properties, err := filepath.Abs(c.Properties)
		if err != nil {
			return nil, fmt.Errorf("find the %s's properties: %w", c.Role, err)
		}
		fmt.Fprintf(&clusters, "    # Keep this file: Lockstep reads the connection and its secrets from it.\n    properties: %q\n", properties)
	}
	topics := o.topics
	if len(topics) == 0 {
		topics = []string{".*"}
	}
	offsets := "# offsets: preserve"
	if o.offsets != "" {
		offsets = "offsets: " + strconv.Quote(o.offsets)
	}
	fill := strings.NewReplacer("$CLUSTERS\n", clusters.String(), "$TOPICS", list(topics), "$OFFSETS", offsets, "$DATA_DIR", strconv.Quote(dataDir))
	return []byte(fill.Replace(layout)), nil
}

// list returns a YAML list. YAML's double quotes have all of Go's escapes.
func list(items []string) string {
	quoted := xslices.Map(items, strconv.Quote)
	return "[" + strings.Join(quoted, ", ") + "]"
}

// load reads the text as the service will. The file does not exist yet, so errors name flags in place of its lines and keys.
func load(file string, text []byte) (*config.Config, error) {
	cfg, err := config.Load(config.Source{File: file, Text: text, Env: os.Environ(), Client: true})
	bad, ok := errors.AsType[*config.Errors](err)
	if !ok {
		return cfg, err
	}
	flags := map[string]string{
		"clusters.primary.brokers": "--source", "clusters.primary.properties": "--source-properties",
		"clusters.backup.brokers": "--target", "clusters.backup.properties": "--target-properties",
		"links[0].topics": "--topics", "links[0].target": "--target", "links[0].offsets": "--offsets",
	}
	var shown config.Errors
	for _, f := range bad.Faults {
		if f.Place.File == file {
			if strings.HasPrefix(f.Key, "links[1]") && len(shown.Faults) > 0 {
				continue // the reverse link repeats the errors of the first
			}
			f.Place = config.Place{}
			for key, flag := range flags {
				if strings.HasPrefix(f.Key, key) {
					f.Key = flag
				}
			}
		}
		shown.Faults = append(shown.Faults, f)
	}
	return nil, &shown
}
