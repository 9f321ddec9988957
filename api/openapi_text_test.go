package api

import (
	"reflect"

	"lockstep/internal/model"
)

const (
	apiDescription = "Shows and operates a running Lockstep. With several nodes, any node forwards a request to the leader. Without a leader, a " +
		"node reports only its own lanes, its failover verdict is `unknown`, and it rejects changes other than a failover.\n\n" +
		"Responses are the JSON that commands print with `-o json`. They carry `\"schema\": 1` and may gain fields. A request with an " +
		"unknown field is rejected, and so is one above 4 MiB. Offsets are the next to read, `topic` is the source's name, and unknown " +
		"values are `null`.\n\n" +
		"A link copies a source cluster to a target, and a lane is the replication of one partition."
	tokenDescription = "A token of `api.tokens`. Each operation names the least role, also as `x-role`: `viewer`, `operator` or `admin`, each " +
		"including those before it. Some bodies need a higher role, as their operation says. A change is stored and logged with the " +
		"token's name in place of `by`. Without `api.tokens`, only loopback is served: as `viewer`, or as `admin` with the token in " +
		"the file `api.token` of `node.data_dir`."
)

// routeText is what the table of routes does not know about a route.
type routeText struct {
	id, summary, description string
	query                    []parameter
	body                     reflect.Type
	example                  string // of the body
	status                   int    // 0 is 200
	responses                []reflect.Type
	media                    string // of a response without a Go type
}

func returns[T any]() []reflect.Type { return []reflect.Type{reflect.TypeFor[T]()} }

func query(name string, s *schema, description string) parameter {
	return parameter{Name: name, In: "query", Schema: s, Description: description}
}

func words(enum ...string) *schema { return &schema{Type: typeList{"string"}, Enum: enum} }
func repeated() *schema            { return &schema{Type: typeList{"array"}, Items: typed("string")} }

// paged returns the parameters of a list in which q searches the given names.
func paged(names string, more ...parameter) []parameter {
	return append(more,
		query("q", typed("string"), "Only those with this text in "+names+", in any case."),
		query("offset", &schema{Type: typeList{"integer"}, Minimum: new(0)}, "How many to skip."),
		query("limit", &schema{Type: typeList{"integer"}, Minimum: new(1), Maximum: new(maxLimit)}, "How many to return at most; all by default."))
}

func pathParameters() map[string]parameter {
	text := typed("string")
	return map[string]parameter{
		"link":      {Schema: text, Description: "The link's name."},
		"topic":     {Schema: text, Description: "The topic's name on the source."},
		"partition": {Schema: &schema{Type: typeList{"integer"}, Minimum: new(0)}, Description: "The partition's number."},
		"group":     {Schema: text, Description: "The group's name on the source."},
		"id":        {Schema: text, Description: "The drill's id."},
		"name":      {Schema: words("cpu", "goroutine", "heap"), Description: "The kind of profile."},
		"file":      {Schema: text, Description: "The file's name."},
	}
}

func routeTexts() map[string]routeText {
	const v1, link = " /api/v1", " /api/v1/links/{link}"
	const partitionNames = "`topic/partition` or the topic's name on the target"
	topics := query("topic", repeated(), "Only these topics.")
	groupName := query("name", typed("string"), "Overrides the group in the path, where browsers cannot send `.` or `..`.")
	return map[string]routeText{
		"GET /healthz": {id: "getHealth", summary: "Check that the process runs", media: "text/plain",
			description: "Returns 200 while the process runs. `metrics.listen` serves it too."},
		"GET /readyz": {id: "getReadiness", summary: "Check that the links have started", media: "text/plain",
			description: "Returns 200 once every link has started, and otherwise 503 with the reason. `metrics.listen` serves it too.",
			query: []parameter{query("only", words("cluster"), "Ignores the links: 200 once the node is a member of a cluster with a leader, or works alone."),
				query("for", typed("string"), "With `only`: 200 once all such requests have found that for this long, such as `15s`.")}},
		"GET /metrics": {id: "getMetrics", summary: "Get this node's metrics", media: "text/plain",
			description: "In Prometheus's text format. `metrics.listen` serves them without a token."},
		"GET /{$}":     {id: "getConsole", summary: "Open the web console", media: "text/html", description: "The console uses only this API."},
		"GET /docs/":   {id: "getManualPage", summary: "Read a page of the manual", media: "*/*", description: "For example source-down. Without a name, the list of runbooks."},
		"GET /assets/": {id: "getAsset", summary: "Get a file of the web console", media: "*/*", description: "Its scripts and styles."},

		"GET" + v1 + "/openapi.json": {id: "getOpenAPI", summary: "Get this document", media: "application/json", description: "It describes the node that is asked."},
		"GET" + v1 + "/whoami": {id: "whoAmI", summary: "Show the caller's name and role", responses: returns[WhoAmI](),
			description: "Without `api.tokens`, no caller has a name."},
		"GET" + v1 + "/profiles/{name}": {id: "getProfile", summary: "Take a pprof profile", media: "application/octet-stream",
			description: "Of the node that is asked; it is never forwarded. A second CPU profile at the same time gets 409.",
			query:       []parameter{query("seconds", &schema{Type: typeList{"integer"}, Minimum: new(1), Maximum: new(30)}, "The length of a CPU profile; 5 by default.")}},
		"GET" + v1 + "/status": {id: "getStatus", summary: "Show all links", responses: returns[Status](),
			description: "With the archives, the active configuration, and the nodes if there are several."},
		"GET" + v1 + "/overview": {id: "getOverview", summary: "Show all links with their traffic and worst lanes, and all archives", responses: returns[Overview](),
			description: "Made for polling every two seconds. Small links are always current. With 10,000 lanes, the response may be 2 s old, and " +
				"`safe_to_fail_over` and `verification` 30 s unless a state has changed."},
		"GET" + v1 + "/audit": {id: "listChanges", summary: "List recent changes", responses: returns[Changes](), query: paged("`by`, `link`, `action`, `subject` or `reason`"),
			description: "The last 200 changes that reached the present leader through the API, newest first. They are kept in memory; the nodes' logs have all. " +
				"The list also has the failovers, failbacks and discards in the links' state topics, wherever they were run."},
		"GET" + link + "/traffic": {id: "getTraffic", summary: "Show a day of throughput and lag", responses: returns[TrafficHistory](),
			description: "Oldest first. Each entry has the mean rates and the highest known lag of the interval that starts at `at`. They are kept in " +
				"memory, so intervals are missing before the present leader started, and while another node led."},
		"GET" + link: {id: "getLink", summary: "Show one link", responses: returns[LinkStatus](), description: "Its state, failover verdict and lag."},

		"GET" + link + "/lanes": {id: "listLanes", summary: "List lanes", responses: returns[Lanes](), description: "The lanes of all nodes, with offsets and lag.",
			query: paged(partitionNames, topics, query("state", repeated(), "Only these states, or reasons of stopped lanes."),
				query("sort", words("name", "worst"), "`name` by default. `worst` lists stopped lanes, those with unknown lag, then the others by lag."))},
		"GET" + link + "/lanes/{topic}/{partition}": {id: "getLane", summary: "Show one lane", responses: returns[LaneAnswer](), description: "With its topic ids and gaps."},
		"GET" + link + "/topics": {id: "listTopics", summary: "List the source's topics", responses: returns[Topics](), description: "Each is copied, or says why not.",
			query: paged("the name on either cluster", topics, query("state", repeated(), "Only these states, of the topic or of its `replication`."),
				query("all", typed("boolean"), "Includes skipped topics."))},
		"GET" + link + "/diff": {id: "getDiff", summary: "Compare topics on both clusters", responses: returns[Diff](),
			description: "Differences in partition counts, topic configs, ACLs and quotas.", query: []parameter{topics}},
		"GET" + link + "/groups": {id: "listGroups", summary: "List consumer groups", responses: returns[Groups](), description: "The source's groups, with their sync state and lag.",
			query: paged("the name on either cluster", query("state", repeated(), "Only these states."), query("topic", repeated(), "Only groups with offsets in these topics."),
				query("all", typed("boolean"), "Includes excluded groups, and those without offsets in the link's topics."))},
		"GET" + link + "/groups/{group}": {id: "getGroup", summary: "Show one group", responses: returns[GroupAnswer](),
			description: "With its source, translated and target offset in each partition. Paging applies to these.", query: paged(partitionNames, groupName)},
		"GET" + link + "/groups/{group}/history": {id: "getGroupHistory", summary: "Show a group's earlier offsets", responses: returns[GroupHistory](),
			description: "Oldest first.", query: []parameter{groupName}},
		"GET" + link + "/lag": {id: "getLag", summary: "Show the lag of each lane", responses: returns[LagAnswer](), description: "In offsets and in seconds."},
		"GET" + link + "/gaps": {id: "listGaps", summary: "List gaps", responses: returns[Gaps](),
			description: "Source offsets that were not copied, oldest first.", query: paged("`topic/partition`", topics)},
		"GET" + link + "/differences": {id: "listDifferences", summary: "List the records that only one cluster has", responses: returns[Differences](),
			description: "It reads both clusters for a few seconds, to count them.", query: paged("`topic/partition`", topics)},

		"POST" + link + "/translate": {id: "translate", summary: "Translate offsets", body: reflect.TypeFor[TranslateRequest](), responses: returns[Offsets](),
			example:     `{"offsets":[{"topic":"orders","partition":0,"offset":12345}]}`,
			description: "Send `offsets`, `groups` or `all_groups`. The results for `offsets` come first, in the same order."},
		"POST" + link + "/orders": {id: "sendOrder", summary: "Run an operator's command", body: reflect.TypeFor[model.Order](), responses: returns[OrderAnswer](),
			example: `{"kind":"retry","lanes":[{"topic":"orders","partition":3}],"by":"ann@ops","reason":"limit raised"}`,
			description: "An order is a command such as `lockstep lanes retry`. A dry run needs `viewer`; `rebuild`, `refresh`, `carry` and a `sync` with `confirm` " +
				"need `admin`; the others need `operator`. Check each step's `refused`, `error` and `done`. " +
				"The dry run of a `carry` starts with a step that has only a `warning` if groups still have members on the old source.",
			query: []parameter{query("timeout", typed("string"), "`60s` by default, at most `10m`. Steps not done by then are withdrawn and can be repeated.")}},

		"GET" + link + "/failover": {id: "listFailovers", summary: "List failovers and failbacks", responses: returns[FailoverRuns](),
			description: "Newest first, with the state of each step. Poll it to follow a run. It needs only the target."},
		"POST" + link + "/failover": {id: "failOver", summary: "Plan, run, resume or abort a failover", body: reflect.TypeFor[FailoverRequest](),
			example:   `{"options":{"planned":false,"topics":[],"suspect":"hold"},"by":"ann@ops","reason":"primary lost"}`,
			responses: append(returns[FailoverPlan](), returns[FailoverRunAnswer]()...),
			description: "A dry run needs `viewer` and returns a `plan`. Anything else needs `admin` and returns a `run`. An unsafe plan gets 409 unless " +
				"`force` is set. The request waits up to 10 minutes, and the run continues if the client disconnects."},
		"POST" + link + "/failback": {id: "failBack", summary: "Plan, run, resume or abort a failback", body: reflect.TypeFor[FailoverRequest](),
			example:   `{"options":{"tail":"keep"},"by":"ann@ops","reason":"primary is back"}`,
			responses: append(returns[FailoverPlan](), returns[FailoverRunAnswer]()...),
			description: "Makes the old source of a link that was failed over the standby. Roles, responses and waiting are as for a failover, but it takes no " +
				"`force`, `planned` or `suspect`. An unsafe run, or a link without a reverse link, gets 409. Records that were never copied are exported to " +
				"a topic and to a file in the leader's data directory; the step `export` names the topic, the node and the file."},
		"POST" + link + "/discard": {id: "discardFailover", summary: "Plan or run the discard of a failover", body: reflect.TypeFor[FailoverRequest](),
			example:   `{"options":{},"by":"ann@ops","reason":"the exercise is over"}`,
			responses: append(returns[FailoverPlan](), returns[FailoverRunAnswer]()...),
			description: "Makes the target a standby again after an exercise. Roles, responses and waiting are as for a failover. Its options are " +
				"`discards` and `quiet`, and it takes no `force`. What clients wrote to the target is exported to a file in the leader's data directory."},

		"GET" + link + "/drills": {id: "listDrills", summary: "List drills", responses: returns[Drills](),
			description: "The stored drills, newest first, and the one that the service runs now."},
		"GET" + link + "/drills/{id}": {id: "getDrill", summary: "Show a drill's report", responses: returns[DrillAnswer](), description: "As `lockstep drill show` prints it."},
		"POST" + link + "/drills": {id: "runDrill", summary: "Test a failover without disturbing the link", body: reflect.TypeFor[DrillRequest](), example: `{}`,
			responses: returns[DrillAnswer](),
			description: "The request waits for the report, up to 15 minutes. The drill continues and is stored if the client disconnects. It gets 409 " +
				"while the service runs another drill of the link, for a staging link, and during or after a failover."},

		"GET" + link + "/verification": {id: "getVerification", summary: "Show the results of verifications", responses: returns[VerificationAnswer](),
			description: "The stored results, and the latest requested run. Paging applies to the mismatches, open ones first.", query: paged("`topic/partition`")},
		"POST" + link + "/verification": {id: "startVerification", summary: "Start comparing the records of source and target", status: 202,
			body: reflect.TypeFor[VerificationRequest](), example: `{"from_start":true,"topics":["orders"]}`, responses: returns[VerificationAnswer](),
			description: "Returns at once, without listing mismatches; poll GET. The leader compares what no run has compared yet, at the link's " +
				"`verify.bytes_per_second`, and stores its progress as it goes. A run ends after 24 hours or when the leader changes, and the next one resumes. " +
				"It gets 409 while another requested run of the link is running."},
		"POST" + link + "/verification/cancel": {id: "cancelVerification", summary: "Stop the requested verification", body: reflect.TypeFor[cancelRequest](), example: `{}`,
			responses: returns[VerificationAnswer](), description: "Its stored progress is kept. It gets 409 if none is running."},
		"POST" + link + "/verification/acknowledge": {id: "acknowledgeMismatches", summary: "Accept the open mismatches", body: reflect.TypeFor[AcknowledgeRequest](),
			example: `{"reason":"test records, written by hand"}`, responses: returns[OrderAnswer](),
			description: "They then no longer make the failover verdict `no`. A dry run needs `viewer`, and anything else `operator`. It needs only the target."},

		"GET" + v1 + "/cluster": {id: "getCluster", summary: "List the nodes", responses: returns[Cluster](), description: "A node that works alone returns 404."},
		"GET" + v1 + "/cluster/backup": {id: "getBackup", summary: "Back up the Raft state", media: "application/gzip",
			description: "The file that `lockstep cluster backup` writes."},
		"POST" + v1 + "/cluster/orders": {id: "sendClusterOrder", summary: "Drain, undrain or remove a node", body: reflect.TypeFor[ClusterOrder](),
			example: `{"kind":"drain","member":"n1"}`, responses: returns[OrderAnswer](),
			description: "A dry run needs `viewer`, `remove` needs `admin`, and the others need `operator`."},
	}
}

// requiredInRequests lists the types that clients send, each with the fields that it must have.
func requiredInRequests() map[string][]string {
	return map[string][]string{"Order": {"kind"}, "ClusterOrder": {"kind", "member"}, "TranslateRequest": nil, "FailoverRequest": nil}
}

// enums are the values that a request may have. Responses have none, since they may gain values.
func enums() map[string][]string {
	return map[string][]string{
		"Order.kind":        {"pause", "resume", "refresh", "accept", "retry", "rebuild", "skip", "adopt", "sync", "acknowledge", "carry", "repair"},
		"Order.from":        {"earliest", "latest"},
		"ClusterOrder.kind": {ClusterDrain, ClusterUndrain, ClusterRemove},
	}
}

// fieldNotes describe types and their fields.
func fieldNotes() map[string]string {
	const (
		total, sometimes = "How many there are on all pages, after the filters.", "Absent when there is nothing to show."
		by, reason       = "Who asks. A token's name replaces it.", "A note that is stored with the change."
		dryRun, patterns = "Returns only the plan.", "Names on the source or regular expressions; all by default."
		held             = "Set for a link that is `paused`, `stopped`, `not_owned` or `failed_over`."
		brokers          = "The bootstrap addresses in Lockstep's configuration. Applications may use another listener."
		drillResult      = "`ok`, `warning`, `not_run` or `failed`."
	)
	return map[string]string{
		"ArchiveStatus.state":                "`starting`, `writing`, `waiting` for the store, `failing`, `no_topics` if it selects nothing, or `standing_by` while another writer commits.",
		"ArchiveStatus.unselected":           "Topics that the source and the archive have, and that the archive neither selects nor excludes.",
		"ArchiveStatus.other_writer":         "Absent unless this writer stands by for one with other topics.",
		"OtherWriter.process":                "Its host and process id; absent if it is 0.5.0 or earlier.",
		"OtherWriter.lacks":                  "Topics that this writer selects, and that the other does not archive.",
		"OtherWriter.adds":                   "Topics that the other archives, and that this writer neither selects nor excludes.",
		"ArchiveStatus.waiting_since":        "Since when the requests to the store have made no progress; absent for the first ten seconds.",
		"ArchiveStatus.complete_at":          "The time of the newest complete commit; absent if none is known.",
		"ArchiveStatus.keep_for_seconds":     "How far back every time stays restorable; 0 is forever.",
		"ArchiveStatus.restorable_from":      "The earliest time that can be restored; absent if none is known.",
		"ArchiveStatus.transactions":         "Absent unless the newest commit was written with transactions: whole.",
		"ArchiveCut.whole":                   "There is neither not_whole nor uncovered.",
		"ArchiveCut.not_whole":               "Why any transaction may be partial.",
		"ArchiveCut.cut_at":                  "The cut has everything that was written before this time.",
		"ArchiveCut.age_seconds":             "How long cut_at is before the commit.",
		"ArchiveCut.stale":                   "The age is over three intervals, and over a minute.",
		"ArchiveCut.held_by":                 "Why the cut is not newer.",
		"ArchiveCut.next":                    "What to do about held_by, if it names a transaction.",
		"UncoveredProducer.transactional_id": "Absent unless the source shows it to Lockstep.",
		"ArchiveCut.uncovered":               "By topic, up to ten recent producers with transaction version 1.",
		"LinkCut.not_whole":                  "Why a transaction may be partial after an unplanned failover.",
		"LinkCut.cut_at":                     "The cut has everything that was written before this time. Absent if a failover ends at no cut.",
		"LinkCut.held_by":                    "Why the cut is not newer.",
		"LinkCut.left_out":                   "By topic, the committed records that the pending topic has beyond the cut.",
		"LinkCut.uncovered":                  "By topic, up to ten recent producers with transaction version 1.",
		"Safety.transactions":                "Absent unless the link has transactions: whole.",
		"FailoverOptions.transactions":       "With transactions: whole: whole ends at the newest cut however old it is, and all appends every pending record.",
		"ArchiveStatus.expiry_error":         "Why old commits cannot be deleted.",
		"ArchiveStatus.problems":             "Why the newest commit is not complete, at most 10.",
		"ArchiveStatus.behind":               "Partitions that the newest commit does not hold up to their end.",

		"Error.code": "`bad_request` (400), `unauthorized` (401), `forbidden`, `forbidden_host` or `forbidden_origin` (403), `not_found` (404), " +
			"`method_not_allowed` (405), `refused` (409), `too_large` (413), `rate_limited` (429), `internal` (500), `not_ready` (502, 503) or `timeout` (504).",
		"Error.hint":    "What to do about it.",
		"Changes.total": total, "Lanes.total": total, "Topics.total": total, "Groups.total": total, "Gaps.total": total, "GroupAnswer.total": total, "VerificationAnswer.total": total,

		"Link.state": "The worst of its lanes' states: `stopped`, `retrying`, `opening`, `paused`, `copying`, `finished` or `closed`. It is `degraded` if only " +
			"some lanes have stopped, `not_owned` if another instance has the link, and `failed_over` after a failover.",
		"Link.losses":           "What the link's failover has lost, or each failover of some topics, until a failback or a discard. Absent until the first count.",
		"Loss.offsets_at_least": "Source offsets that are known to be missing. Some may hold no record.",
		"Link.reason":           held, "Link.detail": held, "Link.remedy": held, "Link.since": held,
		"Link.source_brokers": brokers, "Link.target_brokers": brokers,
		"Link.bottlenecks": sometimes, "Link.drill": sometimes, "Link.verification": sometimes, "Link.schemas": sometimes,
		"Safety":               "Whether a failover would be safe now.",
		"Safety.answer":        "`yes`, `no`, `unknown` or, for a staging link, `not_applicable`.",
		"Safety.because":       "Why the answer is not `yes`.",
		"SourceDown":           "Present while the source does not respond: the source offsets that were missing on the target when it last did.",
		"RPO":                  "What would be lost if the source failed at that moment: source offsets, and the age of the oldest.",
		"RPO.unknown_lanes":    "Lanes that are not counted because their lag is unknown.",
		"Counts.by_state":      "A lane that is stopped or pads counts under its reason.",
		"ConfigStatus.pending": "Changes that need a restart.",
		"ConfigStatus.failed":  "Present while the configuration file is invalid.",
		"ClusterMember.state":  "`alive`, `draining`, `leaving`, `config_conflict`, `silent` or, without a leader, `unknown`.",
		"Cluster.leader":       "Empty while there is none.",

		"LinkOverview.traffic":            "Oldest first, from the last five minutes. The leader takes a sample every 10 seconds, and up to one a second while the overview is requested.",
		"Topic.replication":               "The sum of the topic's lanes. Absent if it has none.",
		"TopicReplication.state":          "`stopped`, `degraded` (some lanes have stopped), `retrying`, `opening`, `paused`, `copying`, `finished` or `closed`.",
		"TopicReplication.copied_records": "By each lane's present node, since it started the link.",
		"Change.by":                       "The token's name. Without tokens, the request's `by`.",
		"Change.result":                   "`started` until there is a response, then `done`, the state of a run, or the error.",
		"LinkOverview.worst_lanes":        "At most 10: stopped lanes, those with unknown lag, then the others by lag.",
		"Lane.state":                      "`waiting`, `opening`, `copying`, `retrying`, `stopped`, `draining`, `paused`, `finished` or `closed`.",
		"Lane.copied_records":             "Since its node started the link.",
		"Lane.actions":                    "The remedies of a stopped or paused lane that are orders. " + sometimes,
		"LaneAction.role":                 "The least role that may send the order.",
		"LaneAction.needs_offset":         "The caller sets the order's `to`.",
		"LaneAction.order":                "The body for `POST /api/v1/links/{link}/orders`.",
		"Gap":                             "Source offsets from `from` up to, but not including, `to`.",

		"TranslateRequest.reverse":    "The offsets, or the groups' committed offsets, are those of the target.",
		"TranslateRequest.groups":     "Translates the committed offsets of these groups.",
		"TranslateRequest.all_groups": "Translates the committed offsets of all groups.",
		"Offset.state": "`exact`: the same record. `hole`: no record has that offset, so the result is the next record. `before_start`, `ahead`: outside " +
			"the copied range, so the result is its start or end. `unknown`, `not_copied`: there is no translation.",
		"Offset.position_from": "For a group, where its committed offset was read: `service`, `cluster` or `state_topic`.",
		"Offset.as_of":         "For a group, when its committed offset was read.",

		"Order.kind": "- `pause`: stops copying the link or `topics`, also across restarts.\n" +
			"- `resume`: lifts the pause of the link or `topics`.\n" +
			"- `acknowledge`: accepts the shifted offsets of `topics`, or of all shifted topics. With `offsets: map` it ends the warning of Connect sinks on `topics`.\n" +
			"- `carry`: commits on the target what `groups`, or all groups, have committed on the old source since a failover.\n" +
			"- `repair`: moves `groups`, or all groups that need it, to the target offsets at which they skip nothing that the target has.\n" +
			"- `refresh`: empties the mirrors of a staging link or of its `topics`, and copies them again.\n" +
			"- `accept`: accepts the link's replaced source, recreated `topics`, or the source's committed offsets for `groups`.\n" +
			"- `retry`: checks again whether `lanes`, or `all` stopped ones, can resume.\n" +
			"- `rebuild`: deletes the target's records of `lanes`, or of `all` that need it, and copies them again.\n" +
			"- `skip`: resumes one of `lanes` at the source offset `to`, and records a gap.\n" +
			"- `adopt`: copies `topics` after the records that the target already has. It takes `from` and `match`; repeat it while a step is `matching`.\n" +
			"- `sync`: syncs partition counts, topic configs, ACLs and quotas of the link or `topics` now. It takes `kinds` and `confirm`.",
		"Order.drop_unsaved":           "For `rebuild`: deletes the records that only the target has without exporting them.",
		"OrderStep.checked":            "A rebuild has looked for records that only the target has. A node of release 0.5.0 does not.",
		"OrderStep.saved":              "How many records a rebuild has exported, with the file and its node.",
		"FailoverOptions.drop_unsaved": "For a discard, or `tail: rebuild`: deletes records that only one cluster has without exporting them. A failback still exports its tail.",
		"Differences.total":            total,
		"Differences.incomplete":       "Why the list may lack records, as while the source does not respond.",
		"RecordDifference":             "Records that only `cluster` has, among its offsets from `from` up to, but not including, `to`.",
		"Tally.count":                  "`exact`, `at_most` if some offsets were not read, or `estimate` while the source does not respond.",
		"Difference.records_to":        "The offset after the last record, if that is known. Only markers, and records that both clusters have, follow it.",
		"GroupOutcome.skips":           "Records that the group never reads, apart from what the failover loses. Absent if there are none.",
		"GroupOutcome.remedy":          "The command that spares the group a skip or a repeat, if there is one.",
		"Group.outcome":                "Absent if it is not known, as without a running service or after a failover.",
		"GroupPosition.outcome":        "Absent if it is not known. It has no `remedy`: the group's applies.",
		"ReadOutcome":                  "What a group would skip and read again after a failover now.",
		"ReadOutcome.skips":            "Records that it would never read, for another reason than lag.",
		"ReadOutcome.repeats":          "Records that it would read twice. What a held pipeline repeats is only in `records_again`.",
		"ReadOutcome.cause":            "Why it would skip records, or else why it would repeat some. For a group, in the first such partition.",
		"ReadOutcome.remedy":           "How to avoid that. Absent if nothing can, or only the remedy of the group's state.",
		"Loss.at_most":                 "`records` includes offsets that could not be read in time.",
		"Loss.span_seconds":            "The time from the first lost record to the last. An estimate unless the count is exact.",
		"Order.all":                    "For `retry` and `rebuild`, in place of `lanes`.",
		"Order.to":                     "For `skip`: the source offset at which to resume.",
		"Order.from":                   "For `adopt`: where to start; the link's `start` by default.",
		"Order.match":                  "For `adopt`: compares records, and resumes after the target's last one.",
		"Order.kinds":                  "For `sync`: any of `partitions`, `configs`, `acls` and `quotas`; all by default.",
		"Order.trim":                   "For `sync`: from now on, mirrors that Lockstep did not create lose the records that the source deletes.",
		"Order.confirm":                "For `sync`: how many removals on the target it may do. It does none if there are more.",
		"Order.by":                     by, "Order.reason": reason, "Order.dry_run": dryRun,
		"OrderStep.leaves":    "Source offsets that are skipped.",
		"OrderStep.deletes":   "Target records that are deleted.",
		"OrderStep.refused":   "Why the step cannot be done.",
		"OrderStep.unchecked": "What the adoption could not check about other producers.",
		"OrderStep.matching":  "The adoption is still comparing records: send the order again.",
		"ClusterOrder.kind":   "`drain` moves a node's lanes to the others, `undrain` lets it have lanes again, and `remove` takes it out of the cluster.",
		"ClusterOrder.by":     by, "ClusterOrder.reason": reason, "ClusterOrder.dry_run": dryRun,

		"FailoverRequest.by": by, "FailoverRequest.reason": reason, "FailoverRequest.dry_run": dryRun,
		"FailoverRequest.force":           "Fails over even if the plan is not safe.",
		"FailoverRequest.take_over":       "Takes the run from another machine, even if that one is alive.",
		"FailoverRequest.resume":          "Continues the unfinished run, with its own options.",
		"FailoverRequest.abort":           "Undoes the unfinished run, if that is still possible.",
		"FailoverOptions.planned":         "The source is reachable: waits until its producers have stopped, so that nothing is lost.",
		"FailoverOptions.topics":          patterns,
		"FailoverOptions.suspect":         "For committed offsets that moved far back or were deleted: `hold` keeps the earlier ones, and `follow` takes the new ones.",
		"FailoverOptions.discards":        "In the run of a discard, the id of the failover that it undoes. A request cannot start a discard.",
		"FailoverRunAnswer.later_commits": "The groups that have committed on the old source since the failover. Only `lockstep failover status` sets it.",
		"FailoverOptions.fence":           "How a planned failover blocks the source's producers: `acl` or `quota`. A failback takes `acl`.",
		"FailoverOptions.quiet":           "For how many seconds the source must have had no writes in a planned failover or a failback; 10 by default.",
		"FailoverOptions.tail":            "What a failback does with records that were never copied: `keep` (default), `forward` or `rebuild`.",
		"FailoverOptions.reverse":         "The reverse link of a failback; the service sets it.",
		"FailoverRun.state":               "`running`, `done`, `partly`, `failed`, `interrupted` or `aborted`.",
		"FailoverRun.tail_topic_expires":  "When the tail topic starts to delete the records that a failback has exported. Absent if it keeps them, or if that is not known.",
		"FailoverStep.state":              "As for a run, or `waiting` or `skipped`. Absent in a plan.",

		"DrillRequest.by":        by,
		"DrillRequest.positions": "The most committed offsets to compare on both clusters; 200 by default.",
		"DrillRequest.groups":    "The most groups to copy and test on the target; 10 by default.",
		"DrillRequest.seed":      "Repeats an earlier drill's sample.",
		"DrillReport.result":     "The worst of its checks: " + drillResult, "DrillSummary.result": drillResult,
		"RTO": "How long a failover would take, without decisions, hooks and restarts of applications.",

		"Verification.open_mismatches":    "Differing records that make the failover verdict `no`.",
		"Verification.unverified_offsets": "Copied source offsets that no run has compared yet.",
		"VerificationAnswer.run":          "The latest run that was requested from the present leader.",
		"VerificationRun.state":           "`running`, `failed`, or the result for the records that this run compared: `equal`, `different` or `incomplete`.",
		"VerificationRequest.from_start":  "Also compares the records that earlier runs have compared.",
		"VerificationRequest.by":          by, "VerificationRequest.topics": patterns,
		"AcknowledgeRequest.reason":      "Why the difference is acceptable, in at most 500 bytes. Required, except in a dry run.",
		"AcknowledgeRequest.found_until": "Leaves the mismatches open whose `found_at` is later.",
		"AcknowledgeRequest.by":          by, "AcknowledgeRequest.topics": patterns, "AcknowledgeRequest.dry_run": dryRun,
	}
}
