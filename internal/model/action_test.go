package model

import (
	"fmt"
	"go/ast"
	"go/parser"
	"go/token"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"
)

// reasons reads every Reason from its declaration, so that a new one is tested too.
func reasons(t *testing.T) (all []Reason) {
	file, err := parser.ParseFile(token.NewFileSet(), "state.go", nil, 0)
	if err != nil {
		t.Fatal(err)
	}
	for n := range ast.Preorder(file) {
		if v, ok := n.(*ast.ValueSpec); ok && fmt.Sprint(v.Type) == "Reason" {
			word, _ := strconv.Unquote(v.Values[0].(*ast.BasicLit).Value)
			all = append(all, Reason(word))
		}
	}
	return all
}

// commandOf returns the command line that sends an action's order.
func commandOf(a Action, link string) string {
	o := a.Order
	text := fmt.Sprintf("lockstep links %s %s", o.Kind, link)
	if len(o.Lanes) == 1 {
		text = fmt.Sprintf("lockstep lanes %s %s:%s/%d", o.Kind, link, o.Lanes[0].Topic, o.Lanes[0].Partition)
	} else if len(o.Topics) == 1 {
		text = fmt.Sprintf("lockstep topics %s %s:%s", o.Kind, link, o.Topics[0])
	}
	switch {
	case a.NeedsOffset:
		text += " --to OFFSET"
	case o.Match:
		text += " --match"
	case o.From != "":
		text += " --from " + o.From
	}
	return text
}

func TestActions_AreTheCommandsOfTheRemedy(t *testing.T) {
	t.Parallel()
	l := Lane{Link: "dr", Topic: "orders", Partition: 3}
	remedies := []string{UnmatchedRemedy(l), "lockstep topics resume dr:orders"}
	for _, r := range reasons(t) {
		remedies = append(remedies, Remedy(r, l))
	}
	command := regexp.MustCompile(`lockstep (lanes|topics|links) \w+ dr[\w:/]*( --match| --[a-z-]+ \w+)*`)
	labels := make(map[string]bool)
	for _, remedy := range remedies {
		var got []string
		for _, a := range Actions(remedy, l) {
			got, labels[a.Label] = append(got, commandOf(a, l.Link)), true
		}
		if want := command.FindAllString(remedy, -1); !slices.Equal(got, want) {
			t.Errorf("%s:\n  actions %s\n  want    %s", remedy, strings.Join(got, "; "), strings.Join(want, "; "))
		}
	}
	if len(labels) != 10 {
		t.Errorf("the remedies have the actions %v, want 10", labels)
	}
}
