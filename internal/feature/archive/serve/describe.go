package serve

import (
	"errors"
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"lockstep/internal/model"
)

func (s *Server) indexTopics() {
	s.ids, s.names = make(map[string]model.TopicID), make(map[model.TopicID]string)
	for _, name := range s.Topics {
		id := s.State.ServedID(name)
		s.ids[name], s.names[id] = id, name
	}
}

func (s *Server) metadata(req *kmsg.MetadataRequest) kmsg.Response {
	resp := kmsg.NewPtrMetadataResponse()
	resp.ClusterID, resp.ControllerID, resp.Brokers = new(s.State.ServedCluster()), 0, []kmsg.MetadataResponseBroker{{Host: s.host, Port: s.port}}
	if req.Topics == nil {
		for _, name := range s.Topics {
			resp.Topics = append(resp.Topics, s.topicMetadata(name))
		}
	}
	seen := make(map[string]bool)
	for _, t := range req.Topics {
		name := s.names[t.TopicID]
		if t.Topic != nil {
			name = *t.Topic
		}
		if !seen[name] {
			seen[name], resp.Topics = true, append(resp.Topics, s.topicMetadata(name))
		}
	}
	return resp
}

// topicMetadata lists as many replicas as the topic had, since a mirror inherits their number.
func (s *Server) topicMetadata(name string) kmsg.MetadataResponseTopic {
	out, t := kmsg.NewMetadataResponseTopic(), s.State.Topics[name]
	out.Topic, out.TopicID, out.ErrorCode = &name, s.ids[name], s.partition(name, 0).code
	if out.ErrorCode != 0 {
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
			out.ErrorCode = s.partition(r.ResourceName, 0).code
			if out.ErrorCode == 0 {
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
	if s.Overrides != nil {
		add(kmsg.ConfigSourceDynamicTopicConfig, s.Overrides(topic))
	}
	add(kmsg.ConfigSourceDynamicTopicConfig, t.Configs)
	add(kmsg.ConfigSourceDefaultConfig, t.Inherited)
	add(kmsg.ConfigSourceDefaultConfig, s.State.Settings.Defaults)
	return out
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
