package connect

import (
	"fmt"
	"strings"
	"testing"

	"lockstep/internal/kafka"
)

//lockstep:race
func TestExternalSinks_TopicsByClassAndConfig(t *testing.T) {
	t.Parallel()
	const all = "a ab b control-iceberg"
	cases := []struct{ class, config, want string }{
		{"org.apache.iceberg.connect.IcebergSinkConnector", `"topics":"a"`, "control-iceberg"},
		{"io.tabular.iceberg.connect.IcebergSinkConnector", `"topics":"a","iceberg.control.topic":"b"`, "b"},
		{"IcebergSinkConnector", `"topics":"a"`, "control-iceberg"},
		{"IcebergSink", `"topics":"a","iceberg.control.topic":null`, "control-iceberg"},
		{"SnowflakeSink", `"topics":"a"`, "a"},
		{"SnowflakeSink", `"topics":"a, b","snowflake.ingestion.method":"SNOWPIPE_STREAMING"`, "a b"},
		{"SnowflakeStreamingSink", `"topics.regex":"a|b"`, "a b"},
		{"ClickHouseSink", `"topics":"a","exactlyOnce":"false"`, "a"},
		{"ClickHouseSink", `"topics":"a","exactlyOnce":"true"`, "a"},
		{"ClickHouseSink", `"topics":"a","exactlyOnce":"${env:ONCE}"`, "a"},
		{"HdfsSink", `"topics.regex":"(?!a).*"`, all},
		{"Hdfs3Sink", `"topics":"${env:TOPICS}"`, all},
		{"io.confluent.connect.elasticsearch.ElasticsearchSinkConnector", `"topics":"a"`, "a"},
		{"io.confluent.connect.s3.S3SinkConnector", `"topics":"a"`, "a"},
		{"io.aiven.kafka.connect.opensearch.OpensearchSinkConnector", `"topics":"a"`, "a"},
		{"com.example.JdbcSinkConnector", `"topics":"a"`, "a"},
		{"HttpSink", `"topics":"a"`, "a"},
		{"io.debezium.connector.mysql.MySqlConnector", `"topic.prefix":"a"`, ""},
		{"FileStreamSink", `"topics":"a"`, ""},
		{"FileStreamSink", `"topics":"a","transforms.id.offset.field":"id"`, "a"},
		{" io.confluent.connect.jdbc.JdbcSinkConnector", `"topics":"a","pk.mode":"record_key","batch.size":5,"x":null`, ""},
		{"JdbcSinkConnector", `"topics":"a","pk.mode":" KAFKA"`, "a"},
		{"io.debezium.connector.jdbc.JdbcSinkConnector", `"topics":"a","primary.key.mode":"${env:MODE}"`, "a"},
		{"MongoSink", `"topics":"a"`, ""},
		{"MongoSink", `"topics":"a","topic.override.a.document.id.strategy":"com.mongodb.kafka.connect.sink.processor.id.strategy.KafkaMetaDataStrategy"`, "a"},
	}
	b := newBroker(t)
	b.topic("configs", "compact", 1)
	for _, c := range cases { // each replaces the one before
		b.put("configs", "connector-x", fmt.Sprintf(`{"properties":{"connector.class":%q,%s}}`, c.class, c.config))
		sinks, err := ExternalSinks(t.Context(), b.cluster, []kafka.Part{{Topic: "configs"}})
		var got []string
		for _, sink := range sinks {
			got = append(got, sink.Stored(strings.Fields(all))...)
		}
		if strings.Join(got, " ") != c.want || err != nil {
			t.Errorf("got %v, %v; want %+v", got, err, c)
		}
	}
}
