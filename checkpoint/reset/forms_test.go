package reset

import (
	"bytes"
	"fmt"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	"github.com/google/go-cmp/cmp/cmpopts"

	"lockstep/internal/test/kafkatest"
)

const (
	cleanCSV       = "billing,orders,0,1020\nWARN,shop.carts,1,17\n"
	describeHeader = "GROUP      TOPIC       PARTITION  CURRENT-OFFSET  LOG-END-OFFSET  LAG  CONSUMER-ID  HOST  CLIENT-ID\n"
	describeRows   = "billing    orders      0          1020            1103            83   -            -     -\n" +
		"WARN       shop.carts  1          17              510             493  -            -     -\n"
	cleanJSON = `{
  "schema": 1,
  "positions": [
    {"group": "billing", "topic": "orders", "partition": 0, "offset": 1020},
    {"group": "WARN", "topic": "shop.carts", "partition": 1, "offset": 17}
  ]
}
`
)

// savedForms are the offsets of cleanCSV as people save and paste them.
func savedForms() map[string]string {
	const describe = describeHeader + describeRows
	swap := strings.ReplaceAll
	forms := map[string]string{
		"semicolons":           swap(cleanCSV, ",", ";"),
		"tabs":                 swap(cleanCSV, ",", "\t"),
		"bars":                 swap(cleanCSV, ",", " | "),
		"spaces":               swap(cleanCSV, ",", "  "),
		"blanks around cells":  swap(cleanCSV, ",", " \u200b,\u00a0"),
		"empty rows":           ",,,\n" + swap(cleanCSV, "\n", "\n;;;\n\"\",\"\"\n"),
		"empty last column":    swap(cleanCSV, "\n", ",\n"),
		"all quoted":           `"billing", "orders", "0", "1020"` + "\n" + `"WARN","shop.carts","1","17"`,
		"rows in one cell":     "\"billing,orders,0,1020\"\n\"WARN,shop.carts,1,17\"\n",
		"separator hint":       "sep=;\n" + swap(cleanCSV, ",", ";"),
		"decimals and zeros":   "billing,orders,0.0,1020.0\nWARN,shop.carts,01,017\n",
		"header in capitals":   "GROUP,TOPIC,PARTITION,OFFSET\n" + cleanCSV,
		"two files joined":     "group,topic,partition,offset\nbilling,orders,0,1020\n\ufeffgroup;topic;partition;offset\nWARN;shop.carts;1;17\n",
		"other columns":        "Current Offset;Remarks;Partition;Topic;group_id\n1020;a, b;0;orders;billing\n17;;1;shop.carts;WARN\n",
		"Markdown table":       "| group | topic | partition | offset |\n|---|---|--:|--:|\n| billing | orders | 0 | 1020 |\n| WARN | shop.carts | 1 | 17 |\n",
		"colour codes":         swap(cleanCSV, "billing", "\x1b[32mbilling\x1b[0m"),
		"describe, collapsed":  strings.Join(strings.FieldsFunc(describe, func(r rune) bool { return r == ' ' }), " "),
		"describe, no-break":   swap(describe, " ", "\u00a0"),
		"describe, lower case": strings.ToLower(describeHeader) + describeRows,
		"describe, rows shift": describeHeader + "    " + swap(describeRows, "\n", "\n    "),
		"JSON, no-break":       swap(cleanJSON, " ", "\u00a0"),
	}
	for name, clean := range map[string]string{"CSV": cleanCSV, "describe": describe, "JSON": cleanJSON} {
		forms[name+", UTF-16"] = "\xff\xfe" + strings.Join(strings.Split(swap(clean, "\n", "\r\n"), ""), "\x00") + "\x00"
		forms[name+", old Mac"] = swap(clean, "\n", "\r")
		forms[name+", no last line end"] = strings.TrimSuffix(clean, "\n")
		forms[name+", indented"] = "    " + swap(clean, "\n", "\n    ")
		forms[name+", code fence"] = "```text\n" + clean + "```\n"
		forms[name+", terminal"] = "ops@jump:~$ kafka-consumer-groups.sh --bootstrap-server a:1,b:2,c:3 --topic orders:0,1\n" +
			"Defaulted container \"kafka\" out of: kafka, kafka-init (init)\n[2026-01-31 08:00:00,123] WARN topic orders partition 0 1 (kafka)\n" +
			"# exported on Saturday\n\nConsumer group 'billing' has no active members.\n" + clean + "ops@jump:~$ "
	}
	return forms
}

//lockstep:race
func TestParseFile_SavedAndPastedFormsGiveTheCleanResult(t *testing.T) {
	t.Parallel()
	want := []Position{pos("billing", "orders", 0, 1020), pos("WARN", "shop.carts", 1, 17)}
	for name, text := range savedForms() {
		got, err := ParseFile([]byte(text), "")
		if d := cmp.Diff(want, got.Positions, cmpopts.IgnoreFields(Position{}, "Line", "Metadata")); err != nil || d != "" || len(got.Warnings) > 0 {
			t.Errorf("%s: %v, warnings %q\n%s", name, err, got.Warnings, d)
		}
	}
}

func TestParseFile_DescribeWithoutTheGroupColumn(t *testing.T) {
	t.Parallel()
	text := []byte("TOPIC   PARTITION  CURRENT-OFFSET  LOG-END-OFFSET  LAG\norders  0          500             1103            603\n")
	got, err := ParseFile(text, "billing")
	if err != nil || !cmp.Equal(sorted(got.Positions), []Position{pos("billing", "orders", 0, 500)}) || got.LogEnds[key("orders", 0)] != 1103 {
		t.Errorf("%+v, %v", got, err)
	}
	if _, err := ParseFile(text, ""); err == nil || !strings.Contains(err.Error(), "--group") {
		t.Errorf("without a group: %v", err)
	}
}

func TestParseFile_SkippedLinesAreNamed(t *testing.T) {
	t.Parallel()
	got, err := ParseFile([]byte("Offsets of Saturday,,,\nbilling,orders,0,120\n#billing,orders,1,230\n"), "")
	if err != nil || len(got.Positions) != 1 || got.Positions[0].Line != 2 || len(got.Warnings) != 2 ||
		!strings.HasPrefix(got.Warnings[0], "line 1 ") || !strings.HasPrefix(got.Warnings[1], "line 3 starts with #") {
		t.Errorf("%+v, %v", got, err)
	}
}

//lockstep:race
func TestParseFile_AmbiguousOrCutOffNamesTheLine(t *testing.T) {
	t.Parallel()
	cutAfter := func(text, end string) string { return text[:strings.Index(text, end)+len(end)] }
	for text, want := range map[string]string{
		"billing,orders,0,12x\n" + cleanCSV:                         `line 1: offset "12x"`,
		"orders,0\n" + cleanCSV:                                     "line 1: 2 columns",
		"billing;orders;0;1.020\n":                                  `line 1: offset "1.020"`,
		"billing,orders,0,1.02E+03\n":                               `line 1: offset "1.02E+03"`,
		"topic,partition,offset\norders,0,1,020\n":                  "line 2: it has more columns",
		"topic,partition,offset,current-offset\n":                   "line 1: the header has two columns for the offset",
		cleanCSV + "Total,,,1037\n":                                 `line 3: "" is not a valid topic name`,
		cleanCSV + "WARN,orders,0,\n":                               "line 3: 3 columns",
		cleanCSV + "my\u00a0group,orders,0,1\n":                     `line 3: group "my\u00a0group" has the character U+00A0`,
		cleanCSV + "z\xe4hler,orders,0,1\n":                         "line 3 is not UTF-8",
		describeRows + describeHeader + describeRows:                "is a row without a header above it",
		describeHeader + cutAfter(describeRows, "  10"):             "line 2: it has fewer columns",
		describeHeader + cutAfter(describeRows, " 51"):              "line 3: it has fewer columns",
		describeHeader + describeRows + "Error: TimeoutException\n": "line 4",
		"$ cat export\n" + cutAfter(cleanJSON, ": 10"):              "line 5: the JSON ends early",
		cutAfter(cleanJSON, "1020},"):                               "line 4: the JSON ends early",
		strings.Replace(cleanJSON, "17}", "17},", 1):                "line 6: invalid character ']'",
		strings.Replace(cleanJSON, "17", `"17"`, 1):                 "line 5: positions[1]: offset cannot be string",
		cleanJSON + cleanJSON:                                       "line 8: something follows",
	} {
		if _, err := ParseFile([]byte(text), "billing"); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%q: %v, want %q", text, err, want)
		}
	}
}

func TestWrite_EveryNameRoundTrips(t *testing.T) {
	t.Parallel()
	var want []Position
	for _, name := range []string{"a", "", " ", "a ", "#a", "$ a", "=1+2", "a;b", "a\tb", "\x1b[31mred", "{", "\ufeffa", "“a”", "```", "group"} {
		want = append(want, pos(name, "topic", 0, 1))
	}
	var csv, json bytes.Buffer
	if err := WriteCSV(&csv, want, false); err != nil || !strings.Contains(csv.String(), "\n\"=1+2\",topic,0,1\n") {
		t.Fatalf("%q, %v", &csv, err)
	}
	if err := WriteJSON(&json, want); err != nil {
		t.Fatal(err)
	}
	for _, text := range [][]byte{csv.Bytes(), json.Bytes()} {
		got, err := Parse(text, "")
		if d := cmp.Diff(want, got, cmpopts.IgnoreFields(Position{}, "Line", "Metadata")); err != nil || d != "" {
			t.Errorf("%v\n%s", err, d)
		}
	}
	// Earlier releases did not quote the empty name.
	if got, err := Parse([]byte(",topic,0,1\na,topic,0,1\n"), ""); err != nil || !cmp.Equal(sorted(got), sorted(want[:2])) {
		t.Errorf("%+v, %v", got, err)
	}
}

func TestParseRows_KeepsOrderAndRepetitions(t *testing.T) {
	t.Parallel()
	got, err := ParseRows([]byte("orders,0,9\norders, 0, 9223372036854775807\norders,0,9\n"))
	want := []Position{pos("", "orders", 0, 9), pos("", "orders", 0, 1<<63-1), pos("", "orders", 0, 9)}
	if d := cmp.Diff(want, got.Positions, cmpopts.IgnoreFields(Position{}, "Line")); err != nil || d != "" {
		t.Errorf("%v\n%s", err, d)
	}
}

func TestParseRows_Limits(t *testing.T) {
	kafkatest.NoRace(t)
	t.Parallel()
	// The line in the error shows that every offset up to the limit was read.
	for text, want := range map[string]string{
		strings.Repeat("o,0,1\n", maxOffsets+1): fmt.Sprintf("line %d: the file has more than the limit of 2000000 offsets", maxOffsets+1),
		strings.Repeat(",", maxLine+1):          "line 1: it is longer than the limit of 128 KiB",
	} {
		if _, err := ParseRows([]byte(text)); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%v, want %q", err, want)
		}
	}
}
