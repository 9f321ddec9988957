// Package changetest checks, with the service and the commands in one process, that ordinary changes to topics and ACLs leave a
// link in a state that an operator can trust and repair.
package changetest
