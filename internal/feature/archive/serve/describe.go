package serve

import (
	"crypto/sha256"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"lockstep/internal/model"
)

// clusterID differs for each commit, so that a link cannot continue the copy of one time from another.
func (s *Server) clusterID() string {
	return fmt.Sprintf("archive-%s-%d", s.State.Archive, s.State.Number)
}

func (s *Server) indexTopics() {
	s.ids, s.names = make(map[string]model.TopicID), make(map[model.TopicID]string)
	for _, name := range s.Topics {
		hash := sha256.Sum256([]byte(s.clusterID() + "/" + name))
		id := model.TopicID(hash[:])
		s.ids[name], s.names[id] = id, name
	}
}

func (s *Server) metadata(req *kmsg.MetadataRequest) kmsg.Response {
	resp := kmsg.NewPtrMetadataResponse()
	resp.ClusterID, resp.ControllerID, resp.Brokers = new(s.clusterID()), 0, []kmsg.MetadataResponseBroker{{Host: host, Port: port}}
	if req.Topics == nil {
		for _, name := range s.Topics {
			resp.Topics = append(resp.Topics, s.topicMetadata(name))
		}
	}
	for _, t := range req.Topics {
		name := s.names[t.TopicID]
		if t.Topic != nil {
			name = *t.Topic
		}
		resp.Topics = append(resp.Topics, s.topicMetadata(name))
	}
	return resp
}

// topicMetadata lists as many replicas as the topic had, since a mirror inherits their number.
func (s *Server) topicMetadata(name string) kmsg.MetadataResponseTopic {
	out, t := kmsg.NewMetadataResponseTopic(), s.State.Topics[name]
	if out.Topic, out.TopicID, out.ErrorCode = &name, s.ids[name], s.partition(name, 0).code; out.ErrorCode != 0 {
		return out
	}
	replicas := make([]int32, max(t.Replicas, 1))
	for p := range t.Runs {
		out.Partitions = append(out.Partitions, kmsg.MetadataResponseTopicPartition{Partition: int32(p), Replicas: replicas, ISR: replicas})
	}
	return out
}

func (s *Server) describeConfigs(req *kmsg.DescribeConfigsRequest) kmsg.Response {
	resp := kmsg.NewPtrDescribeConfigsResponse()
	for _, r := range req.Resources {
		out := kmsg.DescribeConfigsResponseResource{ResourceType: r.ResourceType, ResourceName: r.ResourceName}
		if r.ResourceType == kmsg.ConfigResourceTypeTopic {
			if out.ErrorCode = s.partition(r.ResourceName, 0).code; out.ErrorCode == 0 {
				out.Configs = s.configs(r.ResourceName, r.ConfigNames)
			}
		}
		resp.Resources = append(resp.Resources, out)
	}
	return resp
}

func (s *Server) configs(topic string, keys []string) (out []kmsg.DescribeConfigsResponseResourceConfig) {
	t, seen := s.State.Topics[topic], make(map[string]bool)
	add := func(source kmsg.ConfigSource, configs map[string]string) {
		for key, value := range configs {
			if !seen[key] && (len(keys) == 0 || slices.Contains(keys, key)) {
				seen[key], out = true, append(out, kmsg.DescribeConfigsResponseResourceConfig{Name: key, Value: &value, Source: source})
			}
		}
	}
	add(kmsg.ConfigSourceDynamicTopicConfig, s.Overrides(topic))
	add(kmsg.ConfigSourceDynamicTopicConfig, t.Configs)
	add(kmsg.ConfigSourceDefaultConfig, t.Inherited)
	add(kmsg.ConfigSourceDefaultConfig, s.State.Settings.Defaults)
	return out
}

// indexGroups moves each committed offset into its log: a group may be behind the log start offset, or ahead of the archive.
func (s *Server) indexGroups() {
	s.groups = make(map[string][]kmsg.OffsetFetchResponseTopic)
	for k, c := range s.State.Offsets {
		if p := s.partition(k.Topic, k.Partition); p.code == 0 {
			s.groups[k.Group] = append(s.groups[k.Group], kmsg.OffsetFetchResponseTopic{Topic: k.Topic, Partitions: []kmsg.OffsetFetchResponseTopicPartition{
				{Partition: k.Partition, Offset: min(max(c.Offset, p.start), p.end), LeaderEpoch: -1, Metadata: &c.Metadata}}})
		}
	}
}

func (s *Server) listGroups(req *kmsg.ListGroupsRequest) kmsg.Response {
	const state, kind = "Empty", "classic"
	passes := func(filter []string, value string) bool {
		return len(filter) == 0 || slices.ContainsFunc(filter, func(f string) bool { return strings.EqualFold(f, value) })
	}
	resp := kmsg.NewPtrListGroupsResponse()
	if passes(req.StatesFilter, state) && passes(req.TypesFilter, kind) {
		for name := range s.groups {
			resp.Groups = append(resp.Groups, kmsg.ListGroupsResponseGroup{Group: name, ProtocolType: "consumer", GroupState: state, GroupType: kind})
		}
	}
	return resp
}

// describeACLs returns all ACLs, which is what a link asks for.
func (s *Server) describeACLs() kmsg.Response {
	resp := kmsg.NewPtrDescribeACLsResponse()
	for _, a := range s.State.Settings.ACLs {
		r, acl := kmsg.DescribeACLsResponseResource{ResourceName: a.Name}, kmsg.DescribeACLsResponseResourceACL{Principal: a.Principal, Host: a.Host}
		if err := errors.Join(r.ResourceType.UnmarshalText([]byte(a.Resource)), r.ResourcePatternType.UnmarshalText([]byte(a.Pattern)),
			acl.Operation.UnmarshalText([]byte(a.Operation)), acl.PermissionType.UnmarshalText([]byte(a.Permission))); err != nil {
			return &kmsg.DescribeACLsResponse{ErrorCode: kerr.UnknownServerError.Code, ErrorMessage: new(err.Error())}
		}
		r.ACLs = append(r.ACLs, acl)
		resp.Resources = append(resp.Resources, r)
	}
	return resp
}

// describeQuotas returns all quotas, which is what a link asks for.
func (s *Server) describeQuotas() kmsg.Response {
	resp := kmsg.NewPtrDescribeClientQuotasResponse()
	for _, q := range s.State.Settings.Quotas {
		entry := kmsg.DescribeClientQuotasResponseEntry{Values: []kmsg.DescribeClientQuotasResponseEntryValue{{Key: q.Key, Value: q.Value}}}
		for _, c := range q.Of {
			entry.Entity = append(entry.Entity, kmsg.DescribeClientQuotasResponseEntryEntity{Type: c.Type, Name: c.Name})
		}
		resp.Entries = append(resp.Entries, entry)
	}
	return resp
}
