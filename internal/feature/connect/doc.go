// Package connect recognises Kafka Connect's storage topics by their records, since users choose their names. It finds the consumer
// groups of sink connectors, and the topics that hold source connectors' offsets.
//
// Connector configs hold secrets. Only names of topics and of groups that the brokers list leave this package, and errors of
// decoding JSON, which quote their input, are dropped.
package connect
