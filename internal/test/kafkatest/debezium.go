package kafkatest

import (
	"path/filepath"
	"testing"
)

// StartDebezium runs Debezium's connector with its defaults in a standalone Connect worker. It writes a snapshot and then the changes
// of each table to the topic PREFIX.SCHEMA.TABLE, which the caller creates. stop may be called before the test ends.
func StartDebezium(t testing.TB, c Target, db *Postgres, prefix string) (stop func()) {
	t.Helper()
	connector := writeProperties(t, "name=debezium", "connector.class=io.debezium.connector.postgresql.PostgresConnector",
		"plugin.name=pgoutput", "topic.prefix="+prefix, "database.hostname="+db.host, "database.port="+db.port,
		"database.user=postgres", "database.password="+db.password, "database.dbname=postgres")
	w := startWorker(t, c, workerOptions{
		class:      "ConnectStandalone",
		plugins:    []string{"debezium-3.7.1"},
		properties: []string{"offset.storage.file.filename=" + filepath.Join(t.TempDir(), "offsets")},
		args:       []string{connector},
	})
	return func() { w.Kill(t) }
}

// Debezium returns the config of a connector that writes each table to the topic PREFIX.DATABASE.TABLE, and its schema history
// to a topic on the given brokers.
func (db *MariaDB) Debezium(prefix, historyTopic, historyBrokers string) map[string]string {
	return map[string]string{
		"connector.class":    "io.debezium.connector.mariadb.MariaDbConnector",
		"topic.prefix":       prefix,
		"database.hostname":  db.host,
		"database.port":      db.port,
		"database.user":      mariaDBUser,
		"database.password":  db.password,
		"database.server.id": "2",

		"schema.history.internal.kafka.topic":             historyTopic,
		"schema.history.internal.kafka.bootstrap.servers": historyBrokers,
		"topic.creation.default.partitions":               "1",
		"topic.creation.default.replication.factor":       "1",
	}
}
