package demo

import (
	"bufio"
	"context"
	"fmt"
	"io"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"
)

//lockstep:race
func TestDemo_ComparisonFindsWhatIsWrong(t *testing.T) {
	t.Parallel()
	log := func(numbers ...int) (out []*kgo.Record) {
		for i, n := range numbers {
			out = append(out, &kgo.Record{Value: fmt.Appendf(nil, "order %d", n), Offset: int64(i)})
		}
		return out
	}
	for name, c := range map[string]struct {
		primary, backup []*kgo.Record
		exported        map[int64]bool
		says            string
	}{
		"all the same":                 {log(1, 2, 3), log(1, 2, 3), nil, ""},
		"one exported":                 {log(1, 2, 3), log(1, 3), map[int64]bool{1: true}, ""},
		"one missing on the backup":    {log(1, 2, 3), log(1, 3), nil, `"order 2" is on the primary alone`},
		"another one exported":         {log(1, 2, 3), log(1, 3), map[int64]bool{2: true}, `"order 2" is on the primary alone`},
		"exported, and there":          {log(1, 2, 3), log(1, 2, 3), map[int64]bool{1: true}, "1 records were exported"},
		"one missing on the primary":   {log(1, 3), log(1, 2, 3), nil, `"order 2" is on the backup alone`},
		"one twice on the backup":      {log(1, 2, 3), log(1, 2, 2, 3), nil, "twice"},
		"another order on the primary": {log(2, 1, 3), log(1, 2, 3), nil, "same order"},
	} {
		got, err := compareRecords(c.primary, c.backup)
		if err == nil {
			err = got.explained(c.exported)
		}
		if said := fmt.Sprint(err); (err != nil) != (c.says != "") || !strings.Contains(said, c.says) && c.says != "" {
			t.Errorf("%s: %v, want %q", name, err, c.says)
		}
	}
}

//lockstep:race
func TestArchiveDemo_ComparisonFindsWhatIsWrong(t *testing.T) {
	t.Parallel()
	// Each partition has these payments at every step-th offset. A negative committed offset is none.
	state := func(step, committed int64, numbers ...int) paymentsState {
		s := paymentsState{map[demoPart][]*kgo.Record{}, map[demoPart]int64{}}
		for _, p := range demoParts(paymentsTopic) {
			for i, n := range numbers {
				s.records[p] = append(s.records[p], &kgo.Record{Value: fmt.Appendf(nil, "payment %d", n), Offset: int64(i) * step})
			}
			if committed >= 0 {
				s.offsets[p] = committed
			}
		}
		return s
	}
	for says, after := range map[string]paymentsState{
		"<nil>":               state(1, 2, 1, 2, 3),
		"2 restored ones":     state(1, 2, 1, 2),
		"3 restored ones":     state(1, 2, 1, 3, 2),
		"no committed offset": state(1, -1, 1, 2, 3),
		"is after 3":          state(1, 3, 1, 2, 3),
	} {
		if err := state(2, 3, 1, 2, 3).restoredAs(after); !strings.Contains(fmt.Sprint(err), says) {
			t.Errorf("%v, want %q", err, says)
		}
	}
}

//lockstep:race
func TestTalk_WaitsForEnter(t *testing.T) {
	t.Parallel()
	in, keys := io.Pipe()
	defer keys.Close()
	said, out := io.Pipe()
	told := newTalk(in, out, true)
	next := make(chan error, 1)
	c := chapter{title: "One", text: "Something happens.", play: func(context.Context) error { return nil }}
	go func() { next <- told.tell(t.Context(), c) }()
	lines := bufio.NewReader(said)
	for text := ""; !strings.Contains(text, "Press Enter to continue"); {
		b, err := lines.ReadByte()
		if err != nil {
			t.Fatal(err)
		}
		text += string(b)
	}
	go func() { _, _ = io.Copy(io.Discard, lines) }() // ends with the pipe
	defer out.Close()
	select {
	case err := <-next:
		t.Fatalf("it goes on before anybody has pressed a key: %v", err)
	default:
	}
	if _, err := io.WriteString(keys, "\n"); err != nil {
		t.Fatal(err)
	}
	if err := <-next; err != nil {
		t.Fatal(err)
	}
	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	if err := told.tell(ctx, c); err == nil {
		t.Error("it goes on after it was interrupted")
	}
}
