package configs

import "testing"

//lockstep:race
func TestWanted_DefaultOfDecompressedLimit(t *testing.T) {
	t.Parallel()
	const key, none = "max.decompressed.message.bytes", "2147483639"
	for name, c := range map[string]struct {
		source, target string // broker defaults; "" where that Kafka version has no such config
		promoted       bool
		want           string
	}{
		"equal":                         {source: none, target: none},
		"lower on the target":           {source: none, target: "1000", want: none},
		"lower on the source":           {source: "1000", target: none},
		"lower on the source, promoted": {source: "1000", target: none, promoted: true, want: "1000"},
		"an older target":               {source: "1000"},
		"an older target, promoted":     {source: "1000", promoted: true},
		"an older source":               {target: "1000"},
	} {
		configs := func(limit string) values {
			v := values{KeyCleanup: "delete"}
			if limit != "" {
				v[key] = limit
			}
			return v
		}
		m := Mirror{Exclude: func(string) bool { return false }, Promoted: c.promoted,
			existing: existing{inherited: configs(c.source), dstEffective: configs(c.target), fallback: configs(c.target)}}
		if want, _ := m.Wanted(nil); want[key].Value != c.want {
			t.Errorf("%s: the mirror gets %q, want %q", name, want[key].Value, c.want)
		}
	}
}
