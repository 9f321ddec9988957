package takeover

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kerr"

	"lockstep/checkpoint"
	"lockstep/internal/kafka"
	"lockstep/internal/logscan"
	"lockstep/replicator/batch"
)

// MirrorMaker 2 runs on Kafka Connect, whose group and topics are on the target. The link's user may lack the ACLs for them.

// connectCluster names the group and the topics of one Kafka Connect cluster.
type connectCluster struct{ group, configs, offsets string }

// aliases returns what MirrorMaker 2 may call the source: the link's name for it, and the prefix of the link's mirrors.
func (m *Matcher) aliases() []string {
	link := m.link()
	var prefixes []string
	if len(link.Topics.Renames) > 0 {
		prefixes = link.TargetPrefixes("")
	} else if prefix, ok := strings.CutSuffix(link.Topics.Rename, "{topic}"); ok {
		prefixes = []string{prefix}
	}
	aliases := []string{link.Source}
	for _, prefix := range prefixes {
		if alias := strings.TrimRight(prefix, "._-"); alias != "" && !slices.Contains(aliases, alias) {
			aliases = append(aliases, alias)
		}
	}
	return aliases
}

// connectClusters returns the configured names. For each that is not, it has the default of connect-mirror-maker.sh, and Strimzi's.
func (m *Matcher) connectClusters() (out []connectCluster) {
	given := m.link().MirrorMaker
	add := func(group, configs, offsets string) {
		c := connectCluster{cmp.Or(given.ConnectGroup, group), cmp.Or(given.ConnectConfigTopic, configs), cmp.Or(given.ConnectOffsetsTopic, offsets)}
		if !slices.Contains(out, c) {
			out = append(out, c)
		}
	}
	for _, alias := range m.aliases() {
		add(alias+"-mm2", "mm2-configs."+alias+".internal", "mm2-offsets."+alias+".internal")
	}
	add("mirrormaker2-cluster", "mirrormaker2-cluster-configs", "mirrormaker2-cluster-offsets")
	return out
}

// readStoredOffsets returns the last source offset that MirrorMaker 2 has recorded as copied, by partition.
func (m *Matcher) readStoredOffsets(ctx context.Context) (map[checkpoint.Key]int64, error) {
	for _, c := range m.connectClusters() {
		out, aliases := make(map[checkpoint.Key]int64), m.aliases()
		err := m.readTopic(ctx, c.offsets, func(r batch.Record) {
			if k, offset, ok := storedOffset(r.Key, r.Value, aliases); ok {
				out[k] = offset
			}
		})
		if err == nil && len(out) > 0 {
			return out, nil
		}
		if mayPass(err) {
			return nil, fmt.Errorf("read MirrorMaker 2's stored offsets from topic %s: %w", c.offsets, err)
		}
	}
	return nil, nil
}

// mayPass reports whether a retry could read what an error has hidden. It cannot if the topic is absent, or an ACL.
func mayPass(err error) bool {
	return err != nil && kafka.Transient(err) && !errors.Is(err, kerr.UnknownTopicOrPartition)
}

// storedOffset decodes a record of Connect's offsets topic, if it is a MirrorSourceConnector's for one of the aliases. The
// offset is -1 after a reset.
func storedOffset(key, value []byte, aliases []string) (k checkpoint.Key, offset int64, ok bool) {
	var source struct {
		Cluster   string `json:"cluster"`
		Topic     string `json:"topic"`
		Partition int32  `json:"partition"`
	}
	var parts []json.RawMessage
	if json.Unmarshal(key, &parts) != nil || len(parts) != 2 || json.Unmarshal(parts[1], &source) != nil || !slices.Contains(aliases, source.Cluster) {
		return k, 0, false
	}
	v := struct {
		Offset int64 `json:"offset"`
	}{-1}
	if value != nil && json.Unmarshal(value, &v) != nil {
		return k, 0, false
	}
	return checkpoint.Key{Topic: source.Topic, Partition: source.Partition}, max(v.Offset, -1), true
}

// readTopic passes the committed records of a topic on the target to fn, partition by partition.
func (m *Matcher) readTopic(ctx context.Context, topic string, fn func(batch.Record)) error {
	codecs, err := m.codecs()
	if err != nil {
		return err
	}
	meta, err := m.dst.Metadata(ctx, topic)
	if err != nil {
		return err
	}
	t := meta.Topics[topic]
	if t.Err != nil {
		return t.Err
	}
	for _, s := range logscan.Spans(ctx, m.dst, logscan.PartsOf(t), true) {
		if s.Err != nil {
			return s.Err
		}
		for r, err := range (logscan.Log{Cluster: m.dst, Part: s.Part, Codecs: codecs}).Records(ctx, s.Start, s.End) {
			if err != nil {
				return err
			}
			fn(r.Record)
		}
	}
	return nil
}
