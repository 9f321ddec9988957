// Package quota syncs client quotas from a link's source to its target, reports the SCRAM users that the target lacks, and
// throttles producers for a failover. Read part.go first; the decisions are in plan.go.
//
// A "limit" is one quota key of one entity. Each is compared three ways: the source's value, the target's, and Lockstep's last
// write, which this package stores in the state topic. A limit that another client set or changed on the target is kept and
// reported. Lockstep removes only limits that it owns. Credentials cannot be read from a broker, so an operator has to create
// missing users.
package quota
