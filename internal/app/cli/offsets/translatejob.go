package offsets

import (
	"encoding/json"
	"fmt"
	"strings"

	"lockstep/checkpoint/reset"
	"lockstep/internal/base/xslices"
)

// The forms in which jobs of stream processors take starting offsets.
const (
	formatFlink    = "flink"
	formatFlinkSQL = "flink-sql"
	formatSpark    = "spark"
)

func isJobFormat(output string) bool {
	return output == formatFlink || output == formatFlinkSQL || output == formatSpark
}

// printJob writes the starting offsets of a job. Notes go to standard error, and also precede the offsets as comments if the
// format has comments.
func (a *app) printJob(t translation) error {
	places, err := byTopic(t.places())
	if err != nil {
		return err
	}
	notes := append(append(t.ages(), t.notes()...), t.lonely()...)
	a.note(notes)
	if len(places) == 0 { // an empty set of starting offsets would start the job at the earliest ones
		return nil
	}
	var text string
	switch a.Output {
	case formatFlink:
		text = flinkJava(append(t.heading(), notes...), places)
	case formatFlinkSQL:
		text = flinkSQL(append(t.heading(), notes...), places)
	default:
		a.note([]string{"a query with a checkpoint resumes at the checkpoint's offsets; these are for a new query, and must name every partition of its topics"})
		text, err = sparkJSON(places)
	}
	if err == nil {
		_, err = fmt.Fprint(a.Stdout, text)
	}
	return err
}

// heading says whose offsets these are.
func (t translation) heading() []string {
	side := "target"
	if t.query.reverse {
		side = "source"
	}
	text := "offsets of the " + side + " of link " + nameText(t.query.link)
	if len(t.query.groups) == 1 {
		text += ", for group " + nameText(t.query.groups[0])
	}
	return []string{text, "a savepoint or checkpoint that the job starts from overrides these offsets",
		"a partition that is not named here starts at its earliest offset"}
}

// flinkJava returns Java lines that give the builder of a KafkaSource its starting offsets.
func flinkJava(notes []string, places []reset.Position) string {
	var b strings.Builder
	comment(&b, "// ", notes)
	comment(&b, "// ", []string{"needs java.util.HashMap, java.util.Map, org.apache.kafka.common.TopicPartition and",
		"org.apache.flink.connector.kafka.source.enumerator.initializer.OffsetsInitializer"})
	b.WriteString("Map<TopicPartition, Long> startingOffsets = new HashMap<>();\n")
	for _, p := range places {
		fmt.Fprintf(&b, "startingOffsets.put(new TopicPartition(%s, %d), %dL);\n", javaString(p.Topic), p.Partition, p.Offset)
	}
	b.WriteString("kafkaSourceBuilder.setStartingOffsets(OffsetsInitializer.offsets(startingOffsets));\n")
	return b.String()
}

// flinkSQL returns, for each topic, the options of a table over it.
func flinkSQL(notes []string, places []reset.Position) string {
	var b strings.Builder
	comment(&b, "-- ", notes)
	for own := range xslices.Runs(places, func(p *reset.Position) string { return p.Topic }) {
		offsets := xslices.Map(own, func(p reset.Position) string { return fmt.Sprintf("partition:%d,offset:%d", p.Partition, p.Offset) })
		fmt.Fprintf(&b, "\n-- WITH options of the table whose 'topic' is %s\n", sqlString(own[0].Topic))
		fmt.Fprintf(&b, "'scan.startup.mode' = 'specific-offsets',\n'scan.startup.specific-offsets' = %s\n", sqlString(strings.Join(offsets, ";")))
	}
	return b.String()
}

// sparkJSON returns the value of startingOffsets, in one line.
func sparkJSON(places []reset.Position) (string, error) {
	topics := make(map[string]map[int32]int64)
	for _, p := range places {
		xslices.PutIn(topics, p.Topic, p.Partition, p.Offset)
	}
	text, err := json.Marshal(topics)
	return string(text) + "\n", err
}

// comment writes lines as comments. They hold no line breaks.
func comment(b *strings.Builder, mark string, lines []string) {
	for _, l := range lines {
		b.WriteString(mark + l + "\n")
	}
}

// javaString writes a Java string literal.
func javaString(s string) string {
	var b strings.Builder
	b.WriteByte('"')
	for _, r := range s {
		switch {
		case r == '"' || r == '\\':
			b.WriteByte('\\')
			b.WriteRune(r)
		case r < ' ' || r == 0x7f: // octal: Java reads a \u escape of a line break as a line break
			fmt.Fprintf(&b, `\%03o`, r)
		default:
			b.WriteRune(r)
		}
	}
	b.WriteByte('"')
	return b.String()
}

// sqlString writes an SQL string literal.
func sqlString(s string) string { return "'" + strings.ReplaceAll(s, "'", "''") + "'" }
