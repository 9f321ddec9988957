package repotest

import (
	"regexp"
	"strings"
	"testing"
)

// adminRequest matches the construction of a request that creates, deletes, describes or alters something other than records.
var adminRequest = regexp.MustCompile(`kmsg\.(?:New(?:Ptr)?)?((?:Create|Delete|Describe|Alter|IncrementalAlter)` +
	`(?:Topics|Partitions|Records|Configs|ACLs|ClientQuotas))Request[({]`)

// A fallback for a broker that lacks a request must reach all callers, so the product builds each admin request in one place.
func TestAdminRequests_EachIsBuiltInOnePlace(t *testing.T) {
	t.Parallel()
	repo := repository(t)
	places := make(map[string][]string)
	eachFile(t, repo, isProduct, func(name string) {
		for _, m := range adminRequest.FindAllStringSubmatch(read(t, repo, name), -1) {
			places[m[1]] = append(places[m[1]], name)
		}
	})
	if len(places["CreateTopics"]) == 0 {
		t.Error("no CreateTopics request was found: this test is broken")
	}
	for kind, files := range places {
		if len(files) > 1 {
			t.Errorf("%s is built in %v: send it through one function of internal/kafka", kind, files)
		}
	}
}

var (
	anyRequest = regexp.MustCompile(`kmsg\.(?:New(?:Ptr)?)?([A-Za-z]+)Request[({]`)
	tableRow   = regexp.MustCompile(`\{Key: kmsg\.([A-Za-z]+),`)
)

// What happens when a cluster lacks a request is decided in one table, so each request that the product builds needs a row.
// The calls of kadm would hide their requests from this test.
func TestRequests_EachIsInTheTable(t *testing.T) {
	t.Parallel()
	repo := repository(t)
	const table = "internal/kafka/uses.go"
	decided := make(map[string]bool)
	for _, m := range tableRow.FindAllStringSubmatch(read(t, repo, table), -1) {
		decided[m[1]] = true
	}
	scenario := read(t, repo, "e2e/requests_test.go")
	for name := range decided {
		// A cluster cannot hide ApiVersions, and the relay of the scenario knows no SASL.
		if name != "ApiVersions" && !strings.HasPrefix(name, "SASL") && !strings.Contains(scenario, "{kmsg."+name+", ") {
			t.Errorf("%s has no row in e2e/requests_test.go", name)
		}
	}
	found := 0
	eachFile(t, repo, func(name string) bool { return isProduct(name) && !below(name, "internal/app/demo") }, func(name string) {
		text := read(t, repo, name)
		if strings.Contains(text, `/pkg/kadm"`) {
			t.Errorf("%s imports kadm: build the request with kmsg", name)
		}
		for _, m := range anyRequest.FindAllStringSubmatch(text, -1) {
			if found++; !decided[m[1]] {
				t.Errorf("%s sends %s, which has no row in %s", name, m[1], table)
			}
		}
	})
	if found == 0 {
		t.Error("no request was found: this test is broken")
	}
}

func isProduct(name string) bool {
	return strings.HasSuffix(name, ".go") && !strings.HasSuffix(name, "_test.go") &&
		!below(name, "internal/test/kafkatest") && !below(name, "bench") && !below(name, "e2e")
}
