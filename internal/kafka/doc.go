// Package kafka owns everything that touches a broker's wire: clients and their connections, TLS and SASL, who
// leads a partition, the order of requests on one connection, incremental fetch sessions, and what an error means.
//
// It is the only place that knows how lockstep authenticates. It does not know links, lanes or offset maps.
//
// Every call has a deadline of its own, with two exceptions. Admin requests (admin.go, configs.go) run under their
// caller's. The produce and fetch loops have none, because a request whose context ends closes the connection with
// everything that is in flight on it. Metadata always comes from a broker and never from the client library's cache,
// which may be seconds old. On a cluster of several brokers it is checked against a second broker: see current.go.
//
// Goroutines: each kgo.Client runs its own, and a login renews its tokens until the Cluster is closed;
// Leaders.Run and Pipeline.Run are blocking loops of their caller; a
// Pipeline starts one short goroutine per outstanding request, which ends with it. A Session has none and does no
// input or output.
package kafka
