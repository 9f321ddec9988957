// Package storetest starts object stores for tests. It is apart from kafkatest, so that other tests do not link Amazon's client.
package storetest
