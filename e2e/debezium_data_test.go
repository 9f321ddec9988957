package e2e

import (
	"fmt"
	"testing"
	"time"

	"lockstep/internal/test/kafkatest"
)

const shopTables = `
CREATE TYPE tier AS ENUM ('free', 'plus', 'gold');
CREATE TABLE customers (
	id          serial PRIMARY KEY,
	email       text NOT NULL,
	name        varchar(80) NOT NULL,
	phone       text,
	note        text,
	birth_date  date NOT NULL,
	created_at  timestamp NOT NULL DEFAULT now(),
	last_seen   timestamptz NOT NULL,
	call_at     time,
	balance     numeric(10,2) NOT NULL,
	score       numeric NOT NULL,
	visits      smallint NOT NULL DEFAULT 0,
	device      uuid NOT NULL,
	profile     jsonb NOT NULL,
	tier        tier NOT NULL,
	aliases     text[],
	photo       bytea,
	active      boolean NOT NULL DEFAULT true
);
ALTER TABLE customers REPLICA IDENTITY FULL;
CREATE TABLE logins (email text PRIMARY KEY, customer_id integer NOT NULL, attempts integer);

CREATE PROCEDURE sign_up(low integer, high integer) LANGUAGE sql AS $$
	INSERT INTO customers SELECT n, 'quillfeather' || n || '@example.com', 'Marisol Okonkwo-' || chr(64 + n), '+44 7700 9001' || 10 + n,
		'Leave parcels with Mrs Thistlewood at number ' || n, date '1961-03-14' + 997 * n, timestamp '2024-05-06 07:08:09.123456' + n * interval '1 day',
		timestamptz '2025-02-03 04:05:06.789+02' + n * interval '1 hour', time '09:30' + n * interval '1 minute', 1234.56 * n - 2000, 3.14159 * n,
		100 + n, md5(n::text)::uuid, jsonb_build_object('street', n || ' Larkspur Crescent', 'floor', n), (enum_range(NULL::tier))[1 + n % 3],
		ARRAY['moonbadger' || n, 'moonbadger_' || n], '\xffd8ff'::bytea || convert_to('portrait-pixels' || n, 'UTF8')
	FROM generate_series(low, high) n;
	INSERT INTO logins SELECT 'quillfeather' || n || '@example.com', n, 1 FROM generate_series(low, high) n;
$$;
CALL sign_up(1, 5);
UPDATE customers SET phone = NULL, note = NULL, call_at = NULL, aliases = NULL, photo = NULL WHERE id = 5;`

const shopChanges = `
CALL sign_up(6, 8);
UPDATE customers SET email = 'wrenhallow@example.org', balance = 99999999.99 WHERE id = 1;
UPDATE customers SET id = 102 WHERE id = 2;
DELETE FROM customers WHERE id = 3;
UPDATE logins SET attempts = 2 WHERE customer_id = 4;
UPDATE logins SET email = 'wrenhallow@example.org' WHERE customer_id = 1;
DELETE FROM logins WHERE customer_id = 3;`

const shopRename = `
ALTER TABLE customers RENAME email TO contact;
CALL sign_up(9, 9);
UPDATE customers SET contact = 'ashgrovely@example.net' WHERE id = 4;`

// Each letter is the op of an event, and "-" is a tombstone. A key change is a delete, a tombstone and an insert.
const (
	opsOfSnapshot   = "rrrrr"
	opsBeforeRename = opsOfSnapshot + "ccc" + "u" + "d-c" + "d-"
)

// shopOps are the events of each table.
var shopOps = map[string]string{"customers": opsBeforeRename + "cu", "logins": opsBeforeRename + "c"}

// shopPlanted has a part of every personal text in the tables. None is marked as such: rules suggest has to guess.
var shopPlanted = []string{"quillfeather", "wrenhallow", "ashgrovely", "Marisol", "Okonkwo", "7700 9001", "Thistlewood", "Larkspur", "moonbadger",
	"portrait-pixels"}

// captureShop has Debezium capture the tables and their changes. It returns what precedes a table's name in its topic.
func captureShop(t *testing.T, src *kafkatest.Cluster) (prefix string) {
	server := "shop" + kafkatest.Nonce(8) // also a valid Avro namespace
	prefix = server + ".public."
	await := func(table, ops string) {
		kafkatest.Eventually(t, 30*time.Second, func() (bool, string) {
			end := kafkatest.End(t, src, prefix+table, 0)
			return end == int64(len(ops)), fmt.Sprintf("%s has %d of %d events", table, end, len(ops))
		})
	}
	createShopTopics(t, src, prefix)
	db := kafkatest.StartPostgres(t)
	db.SQL(t, shopTables)
	stop := kafkatest.StartDebezium(t, src, db, server)
	defer stop()
	for table := range shopOps {
		await(table, opsOfSnapshot)
	}
	db.SQL(t, shopChanges)
	await("customers", opsBeforeRename) // Debezium looks up NOT NULL in the table as it is now
	db.SQL(t, shopRename)
	for table, ops := range shopOps {
		await(table, ops)
	}
	return prefix
}

// createShopTopics creates compacted topics, as Debezium's often are. The cleaner leaves their only segment alone.
func createShopTopics(t *testing.T, src *kafkatest.Cluster, prefix string) {
	for table := range shopOps {
		whole.tidy.note(t, prefix+table)
		kafkatest.Topic(t, src, kafkatest.TopicOptions{Name: prefix + table, Configs: map[string]string{"cleanup.policy": "compact"}})
	}
}
