// Package config reads lockstep's settings: defaults, then the YAML file, then environment variables, then flags.
// Start with load.go.
//
// One table (Keys) defines each key: its path, type, default, unit, help, allowed values and check. Parsing, the search for
// unknown keys, defaults, the checks, the commented reference and the documentation all derive from that table. A fault is one
// error in the configuration, and its place is the line, variable or flag that caused it. Load reports all faults at once.
//
// The package opens no network connection, keeps no goroutine and writes nothing. It reads the configuration file or those of
// MirrorMaker 2, the Java properties files named there and, to check that they exist, the secrets and certificates. It knows
// neither TLS nor SASL nor Kafka's protocol.
//
// Invariants: a *Config that Load returned is complete and checked, and must not be modified. No error text,
// no printed form and no encoded form of anything in this package contains the value of a Secret.
package config
