package mm2config_test

import (
	"strings"
	"testing"

	"lockstep/config"
)

// sourceJSON lacks its closing brace.
const sourceJSON = `{"connector.class": "MirrorSourceConnector", "value.converter": "ByteArrayConverter", "source.cluster.alias": "a", ` +
	`"target.cluster.alias": "b", "source.cluster.bootstrap.servers": "a:1", "target.cluster.bootstrap.servers": "b:1"`

func TestMM2_ConnectNamesComeFromTheFile(t *testing.T) {
	t.Parallel()
	const own = oneFlow + "b.group.id=g\nb.config.storage.topic=c\nb.offset.storage.topic=o\n"
	for name, c := range map[string]struct {
		text, want string
		warnings   []string
	}{
		"unset":             {oneFlow, "//", nil},
		"of the target":     {own, "g/c/o", nil},
		"of the source":     {oneFlow + "a.group.id=g\na.config.storage.topic=c\n", "//", nil},
		"without an alias":  {own + "group.id=x\nconfig.storage.topic=c2\noffset.storage.topic=o2\noffsets.storage.topic=x\n", "g/c2/o2", nil},
		"of the flow":       {own + "a->b.group.id=x\na->b.config.storage.topic=x\na->b.offsets.storage.topic=o3\n", "g/c/o3", nil},
		"variable":          {oneFlow + "b.group.id=${env:LOCKSTEP_SECRETS_DIR}\n", "testdata/secrets//", nil},
		"unusable":          {oneFlow + "b.group.id=${env:ABSENT}\nconfig.storage.topic=a b\n", "//", []string{"5 ABSENT", "6 not a topic name"}},
		"comment":           {oneFlow + "b.group.id=g # ours\n", "g # ours//", []string{"5 comment after"}},
		"connector":         {sourceJSON + `, "offsets.storage.topic": "o", "group.id": "x"}`, "//o", nil},
		"connectors differ": {sourceJSON + `, "offsets.storage.topic": "o"}` + "\n" + sourceJSON + "}", "//o", []string{"2 another mirrormaker.connect_offsets_topic"}},
		"spec.clusters": {`kind: KafkaMirrorMaker2
spec:
  connectCluster: b
  clusters:
  - {alias: a, bootstrapServers: "a:1", config: {group.id: x}}
  - {alias: b, bootstrapServers: "b:1", config: {group.id: g, config.storage.topic: c, offset.storage.topic: o}}
  mirrors: [{sourceCluster: a, targetCluster: b, sourceConnector: {}}]`, "g/c/o", nil},
		"spec.target": {`kind: KafkaMirrorMaker2
spec:
  target: {alias: b, bootstrapServers: "b:1", groupId: g, configStorageTopic: c, offsetStorageTopic: o}
  mirrors: [{source: {alias: a, bootstrapServers: "a:1"}, sourceConnector: {}}]`, "g/c/o", nil},
	} {
		file := write(t, c.text)
		cfg := load(t, file)
		m := cfg.Links[0].MirrorMaker
		if got := m.ConnectGroup + "/" + m.ConnectConfigTopic + "/" + m.ConnectOffsetsTopic; got != c.want {
			t.Errorf("%s: %s, want %s", name, got, c.want)
		}
		wantFaults(t, file, cfg.Warnings, c.warnings)
		text, _, _ := config.ImportMM2([]string{file}, env)
		if said := strings.Contains(text, "mapped to links[a-to-b].mirrormaker.connect_group"); said != (m.ConnectGroup != "") {
			t.Errorf("%s: group %q, but the import says:\n%s", name, m.ConnectGroup, text)
		}
	}
}
