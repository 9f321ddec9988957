// Package probe tests a real target for the broker behaviour that Lockstep relies on, and reports which of Lockstep's
// guarantees hold there. A fact is one such behaviour, and a promise is a guarantee that depends on several facts. Start with
// probe.go, which lists the facts.
//
// A probe writes only to scratch topics, whose names start with [TopicPrefix]. It deletes its own at the end, even when it is
// interrupted. The facts are checked in order, on one partition, with the product's code for batches, terms and seals. The
// tests of internal/test/kafkatest check the same facts without product code, and document the brokers' responses.
//
// The package starts no goroutine.
package probe
