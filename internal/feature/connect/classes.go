package connect

import (
	"cmp"
	"encoding/json"
	"strings"
)

// icebergSink is the alias of Apache Iceberg's sink, and of its predecessor by Tabular.
const icebergSink = "IcebergSink"

// properties are the parts of a connector's or task's config that Lockstep decodes.
type properties struct {
	ConnectorClass string `json:"connector.class"`
	TaskClass      string `json:"task.class"`
	Topics         string `json:"topics"`
	TopicsRegex    string `json:"topics.regex"`
	Group          string `json:"consumer.override.group.id"`

	IcebergControlTopic string `json:"iceberg.control.topic"`
	IcebergGroup        string `json:"iceberg.connect.group-id"`
	TabularGroup        string `json:"iceberg.control.group-id"`

	offsetInRecord bool // see usesOffset
}

// UnmarshalJSON implements json.Unmarshaler. It keeps no value that could be a secret.
func (p *properties) UnmarshalJSON(text []byte) error {
	type named properties
	if err := json.Unmarshal(text, (*named)(p)); err != nil || !p.isSink() {
		return err
	}
	var all map[string]json.RawMessage
	err := json.Unmarshal(text, &all)
	for key, value := range all {
		p.offsetInRecord = p.offsetInRecord || usesOffset(key, string(value))
	}
	return err
}

// isSink relies on Connect, which requires topics or topics.regex of every sink.
func (p properties) isSink() bool { return p.ConnectorClass != "" && p.Topics+p.TopicsRegex != "" }

// alias returns the shortest name that Connect accepts for the connector's class.
func (p properties) alias() string {
	class := strings.TrimSpace(p.ConnectorClass)
	return strings.TrimSuffix(class[strings.LastIndex(class, ".")+1:], "Connector")
}

// groups returns the groups in which a sink commits offsets. It omits Tabular's default ones, which do not start with "connect-".
func (p properties) groups(connector string) []string {
	if !p.isSink() {
		return nil
	}
	groups := []string{cmp.Or(p.Group, "connect-"+connector)}
	if p.alias() != icebergSink {
		return groups
	}
	groups = append(groups, cmp.Or(p.IcebergGroup, "connect-"+connector)+"-coord")
	if p.TabularGroup != "" {
		groups = append(groups, p.TabularGroup, p.TabularGroup+"-coord")
	}
	return groups
}

// hasVariable reports whether a value refers to a config provider, which only a worker can resolve.
func hasVariable(value string) bool { return strings.Contains(value, "${") }
