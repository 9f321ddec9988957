// Package api is Lockstep over HTTP: the JSON types, the handler that serves them, the listener, and the client that the
// commands use. Read routes.go first, then backend.go. In its names, an Answer is a response, an Order is an operator's
// command, and a group's Position is its committed offset in one partition.
//
// The command line prints the same types with `-o json`, so every response has one form. The package computes nothing about
// Kafka; it declares small interfaces for the data (Backend). Both internal/app/service and Client implement them, so a
// command need not know whether it queries a service or reads the target itself. The package owns no goroutines but those of
// net/http, which stop with Serve.
package api
