package kafka

import (
	"slices"

	"github.com/twmb/franz-go/pkg/kmsg"

	"lockstep/config"
)

// WithoutSeal says what it means that a target offers no seal.
const WithoutSeal = "there is no seal, so older producers are not fenced. After a crash and at a failover Lockstep waits until the " +
	"target's logs stop growing. A batch that arrives even later can be written twice: its lane then stops as diverged, but " +
	"after a failover nothing reports it"

// Uses returns every request that Lockstep or its client library sends, and what happens if a cluster does not offer it.
// The sides are those of a running link and its failover; a failback is judged as the link in the other direction.
func Uses() []Use { return slices.Concat(copyUses(), groupUses(), adminUses(), commandUses()) }

func copyUses() []Use {
	const noTransaction = "seals are direct or none: ALTER on the cluster is needed for them"
	return []Use{
		// Version 5 of Fetch has the log start offset, and version 4 of Metadata creates no topic.
		{Key: kmsg.Fetch, Version: 5, Sides: Source | Target, Effect: Refusal},
		{Key: kmsg.ListOffsets, Version: 4, Sides: Source | Target, Effect: Refusal},
		{Key: kmsg.Metadata, Version: 4, Sides: Source | Target, Effect: Refusal},
		{Key: kmsg.Produce, Version: 7, Sides: Target, Effect: Refusal},
		{Key: kmsg.InitProducerID, Version: 1, Sides: Target, Effect: Refusal},

		{Key: kmsg.Fetch, Version: 10, Sides: Source | Target, Effect: Weaker,
			Without: "every fetch names all its partitions, and lanes with zstd batches cannot be copied"},
		{Key: kmsg.Metadata, Version: 7, Sides: Source | Target, Effect: Weaker,
			Without: "leader epochs are not known, so records that an unclean election removes are noticed late or not at all"},
		{Key: kmsg.Produce, Sides: Source, Effect: Weaker, If: writesOffsetSyncs,
			Without: "MirrorMaker 2's offset-syncs topic cannot be written there; set mirrormaker.offset_syncs: target"},
		{Key: kmsg.OffsetForLeaderEpoch, Sides: Source, Effect: Weaker,
			Without: "a truncated source log is found by comparing records, a source that was restored from a backup is taken " +
				"for a truncated one, and committed offsets are not validated against leader epochs"},
		{Key: kmsg.OffsetForLeaderEpoch, Sides: Target, Effect: Weaker, If: config.Link.PreservesOffsets,
			Without: "a lane that continues after a crash does not wait for the replicas, so it can write a batch of old records twice and stop as diverged"},
		{Key: kmsg.DescribeProducers, Sides: Source, Effect: Weaker,
			Without: "a hanging transaction shows as lag, and is not reported with its producer; idempotent producers must be restarted after a failover"},
		{Key: kmsg.DescribeProducers, Sides: Target, Effect: Weaker,
			Without: "a lane stops as plan_lost if the target deletes its newest records between a crash and the next start"},
		{Key: kmsg.WriteTxnMarkers, Sides: Target, Effect: Weaker, Without: WithoutSeal},
		{Key: kmsg.FindCoordinator, Sides: Target, Without: noTransaction},
		{Key: kmsg.DescribeQuorum, Sides: Target, Without: "the failover verdict does not notice that no controller is active"},
		{Key: kmsg.AddPartitionsToTxn, Sides: Target, Without: noTransaction},
		{Key: kmsg.EndTxn, Sides: Target, Without: noTransaction},
	}
}

func groupUses() []Use {
	const syncOff = "committed offsets cannot be synced; set groups.sync: false to copy the records without them"
	return []Use{
		{Key: kmsg.ListGroups, Sides: Source, Effect: Refusal, If: syncsGroups, Without: syncOff},
		// Version 2 returns all offsets of a group.
		{Key: kmsg.OffsetFetch, Version: 2, Sides: Source | Target, Effect: Refusal, If: syncsGroups, Without: syncOff},
		{Key: kmsg.OffsetCommit, Sides: Target, Effect: Refusal, If: syncsGroups, Without: syncOff},
		{Key: kmsg.FindCoordinator, Sides: Target, Effect: Refusal, If: syncsGroups, Without: syncOff},

		{Key: kmsg.FindCoordinator, Sides: Source, Effect: Weaker, If: syncsGroups,
			Without: "a group that was deleted there is shown as unreadable until the link restarts"},
		{Key: kmsg.ListGroups, Sides: Target, Without: "its groups are read by name, and commands that list all of them fail"},
	}
}

func trims(l config.Link) bool { return l.Configs.Trims() }

func adminUses() []Use {
	const acls, quotas = "ACLs are not synced", "client quotas are not synced"
	return []Use{
		{Key: kmsg.DescribeConfigs, Version: 1, Sides: Source | Target, Effect: Weaker,
			Without: "topic configs are neither synced nor checked, and mirrors keep unlimited retention"},
		{Key: kmsg.CreateTopics, Version: 2, Sides: Target, Effect: Weaker, Without: "the state topic and the mirrors have to be created beforehand"},
		{Key: kmsg.CreatePartitions, Sides: Target, Effect: Weaker, Without: "partitions have to be added to mirrors by hand"},
		{Key: kmsg.IncrementalAlterConfigs, Sides: Target, Without: "topic configs are changed by AlterConfigs, if that is offered"},
		{Key: kmsg.AlterConfigs, Sides: Target, Without: "topic configs are changed by IncrementalAlterConfigs alone"},
		{Key: kmsg.DeleteRecords, Sides: Target, Effect: Weaker, If: trims,
			Without: "mirrors get the source's retention configs instead of being trimmed to its log start offset"},
		{Key: kmsg.DeleteRecords, Sides: Target, Effect: Weaker, If: config.Link.PreservesOffsets,
			Without: "mirrors get no padding, so only topics that start at offset 0 keep their offsets"},
		{Key: kmsg.DeleteTopics, Sides: Target, Without: "a drill does not test writes, and a probe leaves its scratch topic behind"},
		{Key: kmsg.DescribeACLs, Sides: Source | Target, Effect: Weaker, If: syncsACLs, Without: acls},
		{Key: kmsg.CreateACLs, Sides: Target, Effect: Weaker, If: syncsACLs, Without: acls},
		{Key: kmsg.DeleteACLs, Sides: Target, Effect: Weaker, If: syncsACLs, Without: "ACLs that are deleted on the source stay on the target"},
		{Key: kmsg.DescribeClientQuotas, Sides: Source | Target, Effect: Weaker, If: syncsQuotas, Without: quotas},
		{Key: kmsg.AlterClientQuotas, Sides: Target, Effect: Weaker, If: syncsQuotas, Without: quotas},
		{Key: kmsg.DescribeShareGroupOffsets, Sides: Source | Target, Without: "batches are merged although a share group may read them, and a failover plan does not count its backlog"},
		{Key: kmsg.DescribeUserSCRAMCredentials, Sides: Source | Target, Without: "SCRAM users are not compared"},
	}
}

// commandUses are the requests that no running link depends on.
func commandUses() []Use {
	const (
		members = "the members of a group are not named when they prevent a reset, and a failover misses the partitions that they read without a commit"
		drill   = "a drill cannot consume with copies of groups"
		metrics = "the brokers get no client metrics"
		age     = "an archive counts the age of an open transaction from the first commit that sees it, and a run cannot tell that one hangs"
		repair  = "replicas have to be added with the cluster's own tools"
		login   = "SASL logins fail"
	)
	return []Use{
		{Key: kmsg.DescribeCluster, Sides: Source | Target, Without: "fewer ACLs on the cluster are checked in advance, and brokers that are down are found in replica lists"},
		{Key: kmsg.DescribeGroups, Sides: Source | Target, Without: members},
		{Key: kmsg.ConsumerGroupDescribe, Sides: Source | Target, Without: members},
		{Key: kmsg.StreamsGroupDescribe, Sides: Source | Target, Without: members},
		{Key: kmsg.OffsetDelete, Sides: Source | Target, Without: "an undo cannot remove a committed offset that did not exist before"},
		{Key: kmsg.AlterPartitionAssignments, Sides: Target, Without: repair},
		{Key: kmsg.ListPartitionReassignments, Sides: Target, Without: repair},
		{Key: kmsg.ListPartitionReassignments, Sides: Source, Without: "a mirror that is created during a reassignment may get more replicas"},
		{Key: kmsg.ListTransactions, Sides: Source, Without: age},
		{Key: kmsg.DescribeTransactions, Sides: Source, Without: age},
		{Key: kmsg.ConsumerGroupHeartbeat, Sides: Target, Without: "the failover plan names the groups that use the consumer protocol"},
		{Key: kmsg.DeleteGroups, Sides: Target, Without: "the groups of a drill stay until their offsets expire"},

		// The client library sends these automatically.
		{Key: kmsg.JoinGroup, Sides: Target, Without: drill},
		{Key: kmsg.SyncGroup, Sides: Target, Without: drill},
		{Key: kmsg.Heartbeat, Sides: Target, Without: drill},
		{Key: kmsg.LeaveGroup, Sides: Target, Without: drill},
		{Key: kmsg.GetTelemetrySubscriptions, Sides: Source | Target, Without: metrics},
		{Key: kmsg.PushTelemetry, Sides: Source | Target, Without: metrics},
		{Key: kmsg.SASLHandshake, Sides: Source | Target, Without: login},
		{Key: kmsg.SASLAuthenticate, Sides: Source | Target, Without: login},
		{Key: kmsg.ApiVersions, Sides: Source | Target, Without: "nothing is lost: it is sent before the offers are known"},
	}
}

func syncsGroups(l config.Link) bool { return l.Groups.Sync }
func syncsACLs(l config.Link) bool   { return l.ACLs.Sync }
func syncsQuotas(l config.Link) bool { return l.Quotas.Sync }

func writesOffsetSyncs(l config.Link) bool {
	return l.MirrorMaker.Topics && l.MirrorMaker.OffsetSyncs == "source"
}
