package e2e

import (
	"fmt"
	"path/filepath"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"

	"lockstep/internal/test/kafkatest"
)

const (
	changesTopic      = "shop.sales.orders"
	changesPartitions = 2
	historyTopic      = "shop-ddl" // nothing in the name shows that it is a schema history
	sinkConnector     = "archive"
	sinkGroup         = "connect-" + sinkConnector
	snapshotRows      = 5
)

// ordersSchema inserts and updates ten rows a second once the event scheduler is on. A row's version counts its updates, so
// the table shows every change that was made.
const ordersSchema = `CREATE DATABASE sales; USE sales;
CREATE TABLE orders (id INT AUTO_INCREMENT PRIMARY KEY, version INT NOT NULL);
INSERT INTO orders (version) SELECT 0 FROM seq_1_to_%d;
CREATE EVENT inserts ON SCHEDULE EVERY 1 SECOND DO INSERT INTO orders (version) SELECT 0 FROM seq_1_to_10;
CREATE EVENT updates ON SCHEDULE EVERY 1 SECOND DO UPDATE orders SET version = 1 WHERE version = 0;`

// connectScene is a database that changes until the test ends, a Connect cluster with Debezium and a file sink, and the links
// dr and dr-back with default settings.
type connectScene struct {
	t        *testing.T
	src, dst *kafkatest.Cluster
	s        *service
	db       *kafkatest.MariaDB
	dir      string // of the runbook's files and the sink's output
	worker   *kafkatest.Connect
	active   *kafkatest.Cluster // the worker's
	columns  []string           // added since the snapshot
}

// newConnectScene returns when Debezium streams to the source, and an ALTER TABLE and an offset after it have been copied.
func newConnectScene(t *testing.T) *connectScene {
	t.Helper()
	kafkatest.RequireTool(t, "curl")
	c := &connectScene{t: t, db: kafkatest.StartMariaDB(t), dir: t.TempDir()}
	c.db.SQL(t, fmt.Sprintf(ordersSchema, snapshotRows))
	cs := kafkatest.StartAll(t, kafkatest.Options{}, kafkatest.Options{})
	c.src, c.dst = cs[0], cs[1]
	c.createChangesTopic()
	c.startWorker(c.src)
	c.createConnectors()
	c.awaitCaptured(c.changes())
	c.db.SQL(t, "SET GLOBAL event_scheduler = ON")
	c.awaitOffsetStored() // so that a rewind finds an offset after the snapshot

	all := []string{".*"}
	c.s = newService(t, conf{primary: c.src.Brokers(), backup: c.dst.Brokers(), links: []linkConf{
		{name: "dr", include: all},
		{name: "dr-back", include: all, back: true, more: []string{"reverse_of: dr"}},
	}}).start()
	c.alterTable()
	c.awaitOffsetStored()
	c.awaitSinkComplete()
	c.s.copied(c.src, changesTopic, historyTopic, "connect-configs", "connect-offsets")
	return c
}

// createChangesTopic makes the topic start after offset 0, so that the sink's offsets need translating.
func (c *connectScene) createChangesTopic() {
	c.t.Helper()
	kafkatest.Topic(c.t, c.src, kafkatest.TopicOptions{Name: changesTopic, Partitions: changesPartitions})
	for p := range int32(changesPartitions) {
		// They are JSON because a broker that is killed can forget the deletion.
		kafkatest.Produce(c.t, c.src, changesTopic, p, []*kgo.Record{{Value: []byte("{}")}, {Value: []byte("{}")}})
		deleteBefore(c.t, c.src, changesTopic, p, 2)
	}
}

func (c *connectScene) createConnectors() {
	c.t.Helper()
	_, brokers, _ := strings.Cut(c.runbookLine(`schema.history.internal.kafka.bootstrap.servers=.*`), "=")
	c.worker.Create(c.t, "shop", c.db.Debezium("shop", historyTopic, brokers))
	c.worker.Create(c.t, sinkConnector, map[string]string{
		"connector.class": "org.apache.kafka.connect.file.FileStreamSinkConnector",
		"value.converter": "org.apache.kafka.connect.storage.StringConverter",
		"topics":          changesTopic,
		"file":            c.sinkFile(),
	})
}

func (c *connectScene) sinkFile() string { return filepath.Join(c.dir, "sink") }

// addColumn does not wait for Debezium.
func (c *connectScene) addColumn() {
	c.t.Helper()
	column := fmt.Sprint("added_", len(c.columns))
	c.db.SQL(c.t, "ALTER TABLE sales.orders ADD COLUMN "+column+" INT NOT NULL DEFAULT 1")
	c.columns = append(c.columns, column)
}

// alterTable adds a column, and waits until Debezium has captured a row with all columns.
func (c *connectScene) alterTable() {
	c.t.Helper()
	c.addColumn()
	c.awaitNewRow()
}
