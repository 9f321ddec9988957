package connect

import (
	"strings"
	"testing"
)

const sinkConfig = `{"properties":{"connector.class":"Sink","topics":"orders","password":"hunter2"}}`

var recordCases = []struct {
	key, value, group string
	config, offset    bool
}{
	{key: "connector-to-s3", value: sinkConfig, group: "connect-to-s3", config: true},
	{key: "connector-a", value: `{"properties":{"connector.class":"Sink","topics":null,"topics.regex":".*"}}`, group: "connect-a", config: true},
	{key: "connector-a", value: `{"properties":{"connector.class":"Sink","topics":"t","consumer.override.group.id":"connect-b"}}`, group: "connect-b", config: true},
	{key: "connector-a", value: `{"properties":{"connector.class":"Source"}}`, config: true},
	{key: "connector-a", value: `{"properties":{"connector.class":"IcebergSink","topics":"t"}}`, group: "connect-a connect-a-coord", config: true},
	{key: "connector-a", value: `{"properties":{"connector.class":"IcebergSink","topics":"t","iceberg.connect.group-id":"b"}}`, group: "connect-a b-coord", config: true},
	{key: "connector-a", value: `{"properties":{"connector.class":"IcebergSink","topics":"t","iceberg.control.group-id":"b"}}`, group: "connect-a connect-a-coord b b-coord", config: true},
	{key: "task-a-0", value: `{"properties":{"task.class":"Task"}}`, config: true},
	{key: "commit-a", value: `{"tasks":0}`, config: true},
	{key: "session-key", value: `{"key":"c2VjcmV0","algorithm":"HmacSHA256","creation-timestamp":1}`, config: true},
	{key: "connector-a"},
	{key: "connector-a", value: `{"properties":{"topics":"t"}}`},
	{key: "task-17", value: `{"title":"an application's"}`},
	{key: "status-connector-a", value: `{"state":"RUNNING"}`},
	{key: `["shop",{"server":"shop"}]`, value: `{"pos":4}`, offset: true},
	{key: `[ "shop", null ]`, value: `{"pos":4}`, offset: true},
	{key: `["shop",{}]`, offset: true},
	{key: `["shop",{}]`, value: "4"},
	{key: `["shop","eu"]`, value: "{}"},
	{key: `[null,{}]`, value: "{}"},
	{key: `["shop"]`, value: "{}"},
	{},
}

func orNull(text string) []byte {
	if text == "" {
		return nil
	}
	return []byte(text)
}

//lockstep:race
func TestRecords_AreRecognised(t *testing.T) {
	t.Parallel()
	for _, c := range recordCases {
		connector, p, config := parseConfig(orNull(c.key), orNull(c.value))
		group := strings.Join(p.groups(connector), " ")
		if offset := isOffset(orNull(c.key), orNull(c.value)); group != c.group || config != c.config || offset != c.offset {
			t.Errorf("got group %q, config %t, offset %t; want %+v", group, config, offset, c)
		}
	}
}

func FuzzRecords(f *testing.F) {
	for _, c := range recordCases {
		f.Add([]byte(c.key), []byte(c.value))
	}
	f.Fuzz(func(t *testing.T, key, value []byte) {
		connector, p, config := parseConfig(key, value)
		if offset := isOffset(key, value); config && offset || !config && connector != "" && p.isSink() {
			t.Errorf("connector %q, config %t, offset %t", connector, config, offset)
		}
	})
}
