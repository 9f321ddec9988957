// Package term takes terms, and fences older terms by sealing partitions. Start with term.go, then read seal.go.
//
// A term is a link's right to write to its target. It consists of Lockstep's own number N, and a producer id and epoch that
// the target's transaction coordinator assigned to the transactional id "lockstep.<link>". Lanes use that producer id for
// plain batches: idempotent, but not transactional.
//
// A seal is a transaction marker with a higher epoch in a partition's log. After it, the partition's leader rejects every
// older term with INVALID_PRODUCER_EPOCH, even from a process that was frozen. Consumers do not see the marker. There are two
// seal methods ([Way]): a direct marker, sent to the leader with WriteTxnMarkers, and an empty aborted transaction. With both,
// a partition counts as sealed only once its marker has been read back from the leader.
//
// # Order
//
// The caller first announces itself durably in the state topic, then calls Take, then reads the state topic to its end, and
// only then acts. Of two callers, the one with the higher epoch therefore sees the other's announcement. Seal comes next.
// After it, the caller reads the state topic to its end again, before it computes any offsets.
//
// # When the producer id changes
//
// The coordinator assigns a new producer id with epoch 0 when the transactional id has expired
// (transactional.id.expiration.ms, 7 days by default) or its epochs run out (see rotateAt). So terms are compared by N, never
// by epoch.
//
// A marker of the new id does not fence the old one, so a lane of the old id is sealed under the old id. That marker has the
// highest epoch, 32767, because the coordinator may have assigned unknown epochs after the last known term. This is safe: an
// old id is never assigned again, and no client gets epoch 32767. Such a marker must be direct, because the coordinator only
// writes markers of its current id. Where direct markers are denied, the lane stays unsealed (ErrOldID), protected only by the
// checks of ownership, end offsets and batch headers.
//
// A delayed process may open a lane under any id that the link has had since the lane's last opening. A caller that does not
// open the lane itself, such as a failover, therefore seals under all of those ids (replicator.Shut).
//
// # Targets without WriteTxnMarkers
//
// Such a target is not Apache Kafka. Redpanda fails an assertion when a plain batch with a higher epoch follows a transaction
// of the same producer id, and it does not reject a lower epoch on plain batches. So no transactional id is used on such a
// target unless the cluster's seal_by_transaction is set: Take fails with ErrNoTransactions, Next calls TakePlain, and Seal
// only waits for late batches and reports ErrNoSeal. It does the same for a single topic that rejects markers, such as a
// diskless one.
//
// The package's goroutines end with the call that started them. It stores nothing, and knows nothing of lanes, plans or the
// state topic.
package term
