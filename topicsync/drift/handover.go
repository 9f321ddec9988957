package drift

import "lockstep/config"

// Handover describes a failback to the parts of the link that failed over. Each part compares both clusters with what it had
// synced at the failover, and stores in the reverse link's journal what that link may change on the old source.
//
// The items that a part returns are as the reverse link sees them: Source is the new source's value, Target the old source's.
// Pending is a change that the old source gets, Excluded one that the reverse link's configuration leaves out, Kept one that
// would overwrite the old source's own value, and Missing one that only an operator can make.
type Handover struct {
	Forth, Back config.Link
	// Topics are those that Back copies and that both clusters have. Dst is the name on the old source.
	Topics []Topic
	// Lost lists the topics that were deleted on the old source, and Replaced says that it is a new cluster. ACLs and quotas that
	// are missing for these reasons do not count as revoked.
	Lost     []string
	Replaced bool
	// DryRun changes nothing. The reverse link's journal is nil then if that link has no state yet.
	DryRun bool
}
