// Package changetest checks, with the service and the commands in one process, that ordinary changes to topics, ACLs and applications
// leave a link in a state that an operator can trust and repair. It also has the simulation, which starts in random_test.go.
package changetest
