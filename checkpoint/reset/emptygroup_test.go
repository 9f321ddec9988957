package reset

import (
	"fmt"
	"strings"
	"testing"
)

//lockstep:race
func TestParseFile_EmptyGroupCells(t *testing.T) {
	t.Parallel()
	const header, empty, named = "group,topic,partition,offset\n", ",orders,0,1\n,orders,1,2\n", "g,orders,2,3\n"
	for name, c := range map[string]struct{ text, group, groups, says string }{
		"an empty column":              {header + empty, "", `[]`, "line 2: the group column is empty: fill it in, or name the group with --group"},
		"an empty column with --group": {header + empty, "g", `["g" "g"]`, ""},
		"no header, with --group":      {empty, "g", `["g" "g"]`, ""},
		"an export of an old release":  {empty, "", `["" ""]`, "line 1 has an empty group"},
		"some empty cells":             {header + empty + named, "", `["" "" "g"]`, "line 2 has an empty group"},
		"some empty cells and --group": {header + empty + named, "g", `["g"]`, "line 2 has an empty group"},
		"the group without a name":     {header + `"",orders,0,1` + "\n", "", `[""]`, ""},
		"that group and --group":       {`"",orders,0,1` + "\n", "g", `[]`, `no offset of group "g"`},
	} {
		f, err := ParseFile([]byte(c.text), c.group)
		var groups []string
		for _, p := range f.Positions {
			groups = append(groups, p.Group)
		}
		said := strings.Join(f.Warnings, "\n")
		if err != nil {
			said = err.Error()
		}
		if got := fmt.Sprintf("%q", groups); got != c.groups || !strings.Contains(said, c.says) || c.says == "" && said != "" {
			t.Errorf("%s: groups %s and %q, want %s and %q", name, got, said, c.groups, c.says)
		}
	}
}
