package drill

import (
	"context"
	"fmt"

	"github.com/twmb/franz-go/pkg/kgo"

	"lockstep/internal/logscan"
)

// asCopied applies the link's rules, such as rewritten schema ids, to source records. Records that the rules drop, or that
// were copied under other rules, are marked as not comparable.
func (l Lane) asCopied(ctx context.Context, topic string, src Window) (Window, error) {
	// fingerprint identifies the rules that were applied from source offset from on; 0 means no rules.
	fingerprint, from := l.Map.Rules()
	if fingerprint == 0 && from == 0 {
		return src, nil
	}
	t, known := l.Rules.Matching(topic, fingerprint)
	originals := src.Records
	src.Records = nil
	src.incomparable = make(map[int64]bool)
	for _, r := range originals {
		if !known || r.Offset < from {
			src.incomparable[r.Offset] = true
			continue
		}
		out, isCopied, err := logscan.Expected(ctx, t, recordOf(r))
		if err != nil {
			return src, fmt.Errorf("apply the link's rules: %w", err)
		}
		if !isCopied {
			src.incomparable[r.Offset] = true
			continue
		}
		copied := &kgo.Record{Offset: r.Offset, Timestamp: r.Timestamp, Key: out.Key, Value: out.Value}
		for _, h := range out.Headers {
			copied.Headers = append(copied.Headers, kgo.RecordHeader{Key: string(h.Key), Value: h.Value})
		}
		src.Records = append(src.Records, copied)
	}
	return src, nil
}
