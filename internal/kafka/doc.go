// Package kafka owns all communication with brokers: clients and their connections, TLS and SASL, partition leaders, the order
// of requests on one connection, incremental fetch sessions, and the classification of errors. Read cluster.go first, then
// errors.go. A Part is a topic partition, and "the client library" is franz-go's kgo.
//
// It is the only place that knows how Lockstep authenticates. It does not know links, lanes or offset maps.
//
// Every call has a deadline of its own, with two exceptions. Admin requests (admin.go, configs.go) run under their
// caller's. The produce and fetch loops have none, because a request whose context ends closes the connection with
// everything that is in flight on it. Metadata always comes from a broker and never from the client library's cache,
// which may be seconds old. On a cluster of several brokers it is checked against a second broker: see current.go.
//
// Goroutines: each kgo.Client runs its own, and a login renews its tokens until the Cluster is closed. Leaders.Run and
// Pipeline.Run block their caller. A Pipeline starts one short goroutine per request in flight. A Session has none and does no I/O.
package kafka
