package connect

import (
	"slices"
	"strings"
)

// safeSinks depend on offsets only through their groups, unless [usesOffset] finds a config. Each was checked in its source code, at the
// version that the runbook for Connect names. Any other sink may store offsets, or use them as ids, versions or file names.
var safeSinks = []string{
	"org.apache.kafka.connect.file.FileStreamSinkConnector",
	"io.confluent.connect.jdbc.JdbcSinkConnector",
	"io.aiven.connect.jdbc.JdbcSinkConnector",
	"io.debezium.connector.jdbc.JdbcSinkConnector",
	"com.mongodb.kafka.connect.MongoSinkConnector",
	"com.datastax.oss.kafka.sink.CassandraSinkConnector",
	"com.splunk.kafka.connect.SplunkSinkConnector",
	"com.google.pubsub.kafka.sink.CloudPubSubSinkConnector",
	"io.aiven.kafka.connect.http.HttpSinkConnector",
}

// safeAliases are the short names of those sinks that no other well-known sink has.
var safeAliases = []string{"FileStreamSink", "JdbcSink", "MongoSink", "SplunkSink", "CloudPubSubSink"}

// dependsOnOffsets reports whether a connector is a sink that is not known to be safe.
func (p properties) dependsOnOffsets() bool {
	class := strings.TrimSpace(p.ConnectorClass)
	safe := slices.Contains(safeSinks, class) || slices.Contains(safeAliases, strings.TrimSuffix(class, "Connector"))
	return p.isSink() && (!safe || p.offsetInRecord)
}

// usesOffset reports whether a config makes a record's offset its key, or a field that may become that. value is JSON.
func usesOffset(key, value string) bool {
	value = strings.ToLower(strings.Trim(value, `" `))
	switch {
	case key == "pk.mode", key == "primary.key.mode": // JDBC
		return value == "kafka" || hasVariable(value)
	case strings.HasSuffix(key, "document.id.strategy"), strings.HasSuffix(key, "post.processor.chain"): // MongoDB, also for one topic
		return strings.Contains(value, "kafkameta") || hasVariable(value)
	case strings.HasPrefix(key, "transforms.") && strings.HasSuffix(key, ".offset.field"): // InsertField
		return value != "" && value != "null"
	}
	return false
}
