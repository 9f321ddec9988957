package mm2config

import (
	"cmp"
	"regexp"
	"strings"
)

// workerPrefix starts the keys of a link that name the group and topics of MirrorMaker 2's Connect worker.
const workerPrefix = "mirrormaker.connect_"

var (
	// keyOfWorkerField has the worker's key for a field of a KafkaMirrorMaker2's target.
	keyOfWorkerField = [][2]string{{"groupId", "group.id"}, {"configStorageTopic", "config.storage.topic"}, {"offsetStorageTopic", "offset.storage.topic"}}

	topicName = regexp.MustCompile(`^[\w.-]{1,249}$`)
)

// worker sets the names by which a takeover finds MirrorMaker 2. Copying does not need them, so none is refused.
func (b *linkBuilder) worker() {
	k := b.k
	b.workerName(workerPrefix+"group", k.worker["group.id"])
	b.workerName(workerPrefix+"config_topic", k.worker["config.storage.topic"])
	b.workerName(workerPrefix+"offsets_topic", cmp.Or(k.config["offsets.storage.topic"], k.worker["offset.storage.topic"]))
}

func (b *linkBuilder) workerName(key string, e *entry) {
	if e == nil || e.value == "" {
		return
	}
	const otherwise = "; a takeover looks for MirrorMaker 2 under the default name instead"
	if e.written != "" && trailingComment.MatchString(e.value) {
		e.warn(commentRemedy)
	}
	switch name, err := b.k.providers.Expand(e.value); {
	case err != nil:
		e.warn("%v"+otherwise, err)
	case strings.HasSuffix(key, "_topic") && (!topicName.MatchString(name) || name == "." || name == ".."):
		e.warn("is not a topic name" + otherwise)
	case name == "" || strings.ContainsFunc(name, unprintable):
		e.warn("is empty or has control characters" + otherwise)
	default:
		b.set(e, key, name)
	}
}

// compareWorker warns if another source connector of a link runs under other names than the first.
func compareWorker(link, other Section, first, k *connector) {
	for _, name := range []string{"group", "config_topic", "offsets_topic"} {
		if key := workerPrefix + name; link.find(key).Value != other.find(key).Value {
			k.at.warn("%s is a source connector of the same flow with another %s; a takeover checks only that one, so make sure that this one is stopped",
				first.at.where(), key)
		}
	}
}
