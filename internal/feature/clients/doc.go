// Package clients prepares a cluster for clients that come from another one without a restart. They bring their group protocol
// (protocol.go) and their producer ids (producerids.go). Every function is bounded in time, and needs only the ACLs of the copy
// and of group sync.
package clients
