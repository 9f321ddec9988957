// Package connect recognises Kafka Connect's storage topics by their records, since users choose their names. It finds the consumer
// groups of sink connectors, the sinks that store offsets outside Kafka, and the topics that hold source connectors' offsets.
//
// Connector configs hold secrets. Only names of connectors, and of topics and groups that the brokers list, leave this package. Errors of
// decoding JSON, which quote their input, are dropped.
package connect
