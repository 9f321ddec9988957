package connect

import (
	"cmp"
	"encoding/json"
	"strings"
)

// configValue has the fields that identify the records of Connect's KafkaConfigBackingStore.
type configValue struct {
	Properties struct {
		ConnectorClass string `json:"connector.class"`
		TaskClass      string `json:"task.class"`
		Topics         string `json:"topics"`
		TopicsRegex    string `json:"topics.regex"`
		Group          string `json:"consumer.override.group.id"`
	} `json:"properties"`
	Algorithm string `json:"algorithm"`
	Tasks     *int   `json:"tasks"`
}

// parseConfig reports whether a record identifies a config topic. If it configures a sink, group is the sink's consumer group.
func parseConfig(key, value []byte) (group string, ok bool) {
	var v configValue
	if json.Unmarshal(value, &v) != nil {
		return "", false
	}
	p := v.Properties
	switch kind, name, _ := strings.Cut(string(key), "-"); kind {
	case "connector":
		if ok = p.ConnectorClass != ""; ok && p.Topics+p.TopicsRegex != "" { // Connect requires one of them of every sink
			group = cmp.Or(p.Group, "connect-"+name)
		}
	case "task":
		ok = p.TaskClass != ""
	case "commit":
		ok = v.Tasks != nil
	case "session":
		ok = name == "key" && v.Algorithm != ""
	}
	return group, ok
}

// isOffset reports whether a record stores or deletes a source connector's offset. Its key is the connector's name and a source
// partition; partition and offset are objects, or null.
func isOffset(key, value []byte) bool {
	var parts []json.RawMessage
	return json.Unmarshal(key, &parts) == nil && len(parts) == 2 && parts[0][0] == '"' && isObject(parts[1]) && (value == nil || isObject(value))
}

func isObject(text []byte) bool { return json.Unmarshal(text, &struct{}{}) == nil }
