package filler

import (
	"encoding/json"

	"lockstep/internal/logscan"
	"lockstep/replicator/batch"
)

const (
	// historyValue has no source and no position, so Debezium logs it and skips it.
	historyValue = `{"lockstep":"not a schema change; follows a transaction marker"}`
	// registryKey makes a record that Confluent's registry and Karapace skip.
	registryKey = logscan.NoopKey
)

// content is what a topic's readers ignore.
type content struct{ key, value []byte }

// contentFor recognises a topic by one of its records, since users choose the names. It reports false for an unknown kind.
func contentFor(r batch.Record) (content, bool) {
	switch {
	case r.Key == nil && isSchemaHistory(r.Value):
		return content{value: []byte(historyValue)}, true
	case isRegistryKey(r.Key):
		return content{key: []byte(registryKey)}, true
	}
	return content{}, false
}

// isSchemaHistory recognises Debezium's HistoryRecord. Its schema change events, which applications read, have no position.
func isSchemaHistory(value []byte) bool {
	var v struct {
		Source       struct{ Server string }
		Position     *struct{}
		DDL          *string
		TableChanges []struct{}
	}
	return string(value) == historyValue ||
		json.Unmarshal(value, &v) == nil && v.Source.Server != "" && v.Position != nil && (v.DDL != nil || v.TableChanges != nil)
}

func isRegistryKey(key []byte) bool {
	var k struct {
		Keytype string
		Magic   *int
	}
	if json.Unmarshal(key, &k) != nil || k.Magic == nil {
		return false
	}
	switch k.Keytype {
	case "SCHEMA", "CONFIG", "MODE", "DELETE_SUBJECT", "CLEAR_SUBJECT", "CONTEXT", "NOOP":
		return true
	}
	return false
}
