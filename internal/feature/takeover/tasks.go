package takeover

import (
	"cmp"
	"encoding/json"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"lockstep/replicator"
)

// taskConfigs is what Connect's config topic says of tasks. Nothing else of it is kept, since it holds secrets.
type taskConfigs struct {
	tasks  map[string]taskConfig // by CONNECTOR-NUMBER
	counts map[string]int        // by connector
}

type taskConfig struct {
	Alias      string `json:"source.cluster.alias"`
	Partitions string `json:"task.assigned.partitions"`
	Topics     string `json:"topics"`
	Exclude    string `json:"topics.exclude"`
	Blacklist  string `json:"topics.blacklist"`
	Transforms string `json:"transforms"`
	Policy     string `json:"replication.policy.class"`
	Separator  string `json:"replication.policy.separator"`
}

func newTaskConfigs() taskConfigs {
	return taskConfigs{make(map[string]taskConfig), make(map[string]int)}
}

func (c taskConfigs) add(key, value []byte) {
	v := struct {
		Properties taskConfig `json:"properties"`
		Tasks      int        `json:"tasks"`
	}{Properties: taskConfig{Topics: ".*", Separator: "."}}
	if value != nil && json.Unmarshal(value, &v) != nil {
		return
	}
	switch kind, name, _ := strings.Cut(string(key), "-"); {
	case kind == "task":
		c.tasks[name] = v.Properties
	case kind == "commit", kind == "connector" && value == nil: // a connector that was stopped or deleted has no tasks
		c.counts[name] = v.Tasks
	}
}

// connector is a MirrorSourceConnector that has tasks.
type connector struct {
	taskConfig
	assigned         map[string]bool // source partitions as TOPIC-PARTITION
	include, exclude *regexp.Regexp  // nil for a pattern that RE2 lacks
}

// connectors returns the connectors whose current tasks copy partitions, by name.
func (c taskConfigs) connectors() map[string]connector {
	out := make(map[string]connector)
	for name, task := range c.tasks {
		dash := strings.LastIndexByte(name, '-')
		n, err := strconv.Atoi(name[dash+1:])
		if dash < 0 || err != nil || n >= c.counts[name[:dash]] || task.Partitions == "" {
			continue
		}
		if name = name[:dash]; out[name].assigned == nil {
			out[name] = connector{task, make(map[string]bool), anyOf(task.Topics), anyOf(cmp.Or(task.Exclude, task.Blacklist))}
		}
		for partition := range strings.SplitSeq(task.Partitions, ",") {
			out[name].assigned[strings.TrimSpace(partition)] = true
		}
	}
	return out
}

var listSeparator = regexp.MustCompile(`\s*,\s*`)

func anyOf(patterns string) *regexp.Regexp {
	re, _ := regexp.Compile("^(?:" + listSeparator.ReplaceAllString(strings.TrimSpace(patterns), "|") + ")$")
	return re
}

// copies reports whether the connector writes a lane's target partition, or will after it has next listed the source's topics.
func (c connector) copies(r replicator.MatchRequest, aliases []string) bool {
	topic := r.Lane.Topic
	assigned := c.assigned[topic+"-"+strconv.Itoa(int(r.Lane.Partition))]
	sameSource := c.Alias == "" || slices.Contains(aliases, c.Alias)
	selected := sameSource && c.include != nil && c.exclude != nil && c.include.MatchString(topic) && !c.exclude.MatchString(topic)
	switch policy := strings.TrimPrefix(strings.TrimSpace(c.Policy), "org.apache.kafka.connect.mirror."); {
	case !assigned && !selected:
		return false
	case c.Transforms != "": // one may rename the topic
	case policy == "IdentityReplicationPolicy":
		return r.Identity.DstTopic == topic
	case (policy == "" || policy == "DefaultReplicationPolicy") && c.Alias != "":
		return r.Identity.DstTopic == c.Alias+c.Separator+topic
	}
	return sameSource // the mirror's name is not known
}
