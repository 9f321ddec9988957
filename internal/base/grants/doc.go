// Package grants computes the ACLs that a link needs on each of its clusters, checks which of them its user has, and prints
// the missing ones as kafka-acls.sh commands. A Grant is one such ACL; read grant.go first.
//
// [Needed] is a pure function from a link's configuration to its minimal ACLs. [Look] checks them without needing to read the
// cluster's ACLs. For a resource that exists, brokers list the user's authorized operations. For others, Look sends requests
// that change nothing, and that brokers authorise before they look up the resource. [Lines] prints.
//
// The package knows nothing of topics' contents or groups' members. It starts no goroutine.
package grants
