package archives_test

import (
	"slices"
	"testing"
)

func TestRestore_SkipsAPeriod(t *testing.T) {
	t.Parallel()
	v, _, _ := fakeVault(t)
	v.topic("orders", 1)
	v.produce("orders", 10, 1)
	from := v.archive()
	v.produce("orders", 7, 2)
	to := v.archive()
	v.produce("orders", 5, 3)
	v.commit(v.src, "before", "orders", 8)
	v.commit(v.src, "within", "orders", 12)
	last, held := v.archive(), v.held("orders")

	for text, says := range map[string]string{from: "is not FROM..TO", to + ".." + from: "does not end after", "-2h..-1h": "write 20", from + "..soon": `"soon"`, "": "is not FROM..TO"} {
		v.restore(2, "--skip", text).Contains("--skip", says)
	}
	v.restore(3, "--skip", to+".."+last, "--at", from).Contains("after the commit that is read")
	v.restore(0, "--skip", from+".."+to).Contains("skips: 7 records of orders")
	v.wantRecords("orders", slices.Concat(held[:10], held[17:]))
	v.wantUnread("before", "orders", 7)
	v.wantUnread("within", "orders", 5)

	v.restore(3).Contains("orders") // it must not pass for the restore above
	v.restore(0, "--skip", from+".."+to, "--skip", to+".."+last, "--rename", "early.{topic}", "--no-groups")
	v.wantRecords("early.orders", held[:10])
}
