package mm2config

import (
	"cmp"
	"errors"
	"regexp"
	"slices"
	"strings"
)

var errNotMirrorMaker = errors.New("is no configuration of MirrorMaker 2: expected properties with the key clusters, a KafkaMirrorMaker2 resource, " +
	"or connectors with the key connector.class. Lockstep's own YAML is given with -c")

// otherFiles are the files that are mistaken for MirrorMaker 2's configuration, the most specific first.
var otherFiles = signs{
	{regexp.MustCompile(`\bkind"?:\s*["']?KafkaMirrorMaker\b`), "is a resource of MirrorMaker 1, which cannot be imported: write a link, as lockstep init does"},
	{regexp.MustCompile(`(^\s+|["']|\\n)clusters\s*=`), "has MirrorMaker 2's properties inside another file, such as a ConfigMap: save them in a file of their own"},
	{regexp.MustCompile(`connector\.class\W+[\w.]*Mirror`), "has a connector inside other text, such as a script or a comment: save only its JSON"},
	templateLine,
	{regexp.MustCompile(`\bsource\.cluster\.(alias|bootstrap)`), "is a key of a connector without connector.class: add that key"},
	{regexp.MustCompile(`\b(sourceCluster|sourceConnector|connectCluster)"?:`),
		"is a field of a resource without kind: KafkaMirrorMaker2, as in Helm's values: give the entire resource, as kubectl get kafkamirrormaker2 -o yaml prints it"},
	{regexp.MustCompile(`"worker_id"\s*:`), "is a connector's status: " + giveConnectors},
	{regexp.MustCompile(`^\s*offset\.storage\.(topic|file)|\bkind"?:\s*["']?KafkaConnect\b`), "configures a Connect worker, which has no flows: " + giveConnectors},
	{regexp.MustCompile(`^[\s-]*image:`), "describes a container, as Compose and Helm's values do: give the file that MirrorMaker 2 reads inside it"},
	{regexp.MustCompile(`^bootstrap\.servers\s*=`), "configures one Kafka client, as for MirrorMaker 1: give MirrorMaker 2's file, which has the key clusters"},
}

const giveConnectors = "give the KafkaConnector resources, or the response to GET /connectors?expand=info"

// whatElse says what a text is that holds no configuration of MirrorMaker 2.
func whatElse(text string) error {
	if bad := otherFiles.line(text); bad != nil {
		return bad
	}
	for line := range strings.Lines(text) {
		if !isComment(line) {
			return errNotMirrorMaker
		}
	}
	return errors.New("has only comments")
}

var enablesFlow = regexp.MustCompile(`^[^.]+->[^.]+\.enabled$`)

// noFlow refuses an input without a link, at the key that comes closest to enabling one.
func (c *converter) noFlow() Note {
	const text = "no flow is enabled: "
	for _, verdict := range []Verdict{Warning, NoEffect} {
		if i := slices.IndexFunc(c.result.Notes, func(n Note) bool { return n.Verdict == verdict && enablesFlow.MatchString(n.Key) }); i >= 0 {
			n := c.result.Notes[i]
			return Note{Place: n.Place, Verdict: Refused, Text: text + n.Key + ": " + n.Text}
		}
	}
	why := "there is neither SOURCE->TARGET.enabled = true nor a MirrorSourceConnector"
	if c.idleSpec != (Place{}) {
		why = "spec has no mirror with a sourceConnector"
	}
	return Note{Place: cmp.Or(c.idleSpec, Place{c.files[0], 1}), Verdict: Refused, Text: text + why}
}
