// Package configs syncs the topic configs of a link's mirrors with those of their source topics. It owns the topic records in
// the link's state topic (record.go): the configs that Lockstep wrote, and the source's last known configs, so that a
// promotion needs no source. Read pass.go first. mirror.go decides which configs a mirror should have, and plan.go which of
// them to write.
//
// A pass is one comparison of a set of topics. A config is explicit if it is set on the topic, and inherited if it is a broker
// default; both together are the effective configs. On a standby, timestamp bounds and usually retention are opened, that is,
// unlimited. Lockstep then trims the mirror: it deletes the records that the source has deleted. A promotion, at a failover,
// replaces these standby values by the source's.
//
// Lockstep owns a config if it wrote it and the config still has that value. Other clients' configs are reported, and by
// default not overwritten.
//
// For the configs that decide which records are retained and which timestamps they get, a mirror also gets the source's broker
// defaults (inherit.go), or those of the first cluster in a chain (upstream.go). Every difference that remains after a
// promotion is reported with its effect (report.go).
package configs
