package connect

import (
	"encoding/json"
	"strings"
)

// configValue has the fields that identify the records of Connect's KafkaConfigBackingStore.
type configValue struct {
	Properties properties `json:"properties"`
	Algorithm  string     `json:"algorithm"`
	Tasks      *int       `json:"tasks"`
}

// parseConfig reports whether a record identifies a config topic. If it configures or deletes a connector, connector is its name.
func parseConfig(key, value []byte) (connector string, p properties, ok bool) {
	var v configValue
	if value != nil && json.Unmarshal(value, &v) != nil {
		return "", p, false
	}
	p = v.Properties
	switch kind, name, _ := strings.Cut(string(key), "-"); kind {
	case "connector":
		connector = name
		ok = p.ConnectorClass != ""
	case "task":
		ok = p.TaskClass != ""
	case "commit":
		ok = v.Tasks != nil
	case "session":
		ok = name == "key" && v.Algorithm != ""
	}
	return connector, p, ok
}

// isOffset reports whether a record stores or deletes a source connector's offset. Its key is the connector's name and a source
// partition; partition and offset are objects, or null.
func isOffset(key, value []byte) bool {
	var parts []json.RawMessage
	return json.Unmarshal(key, &parts) == nil && len(parts) == 2 && parts[0][0] == '"' && isObject(parts[1]) && (value == nil || isObject(value))
}

func isObject(text []byte) bool { return json.Unmarshal(text, &struct{}{}) == nil }
