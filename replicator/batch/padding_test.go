package batch

import "testing"

func TestPadding_IsSmallAndAccepted(t *testing.T) {
	t.Parallel()
	codecs, err := NewCodecs(MaxDecompressed)
	if err != nil {
		t.Fatal(err)
	}
	limits := Limits{MaxBytes: 64 << 10, Compacted: true, Now: 1_700_000_000_000, BeforeMS: 1, AfterMS: 1}
	for _, n := range []int{1, paddingBlock, paddingBlock + 1, 1 << 17} {
		raw, err := Padding(n)
		if err != nil {
			t.Fatal(err)
		}
		if err := Check(raw, limits); err != nil {
			t.Errorf("%d records: %v", n, err)
		}
		records, err := codecs.AppendRecords(nil, raw, 0)
		if err != nil || len(records) != n || records[n-1].Offset != int64(n-1) {
			t.Fatalf("decoded %d of %d records: %v", len(records), n, err)
		}
		if _, err := CheckRecords(records, limits); err != nil {
			t.Errorf("%d records: %v", n, err)
		}
	}
}
