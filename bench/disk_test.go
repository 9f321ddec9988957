package main

import "testing"

func TestCheckDisk_CountsTheBacklogsThatExistTogether(t *testing.T) {
	t.Parallel()
	for need, cases := range map[int64][]string{
		4e9: {caseIdle},
		5e9: {"near-50k", "near-zstd", "near-gzip"},
		6e9: {"near-50k", "near-zstd", caseMasked},
		7e9: {caseReplicated},
		8e9: {caseVerify},
	} {
		if enough, short := checkDisk(cases, "dir", need), checkDisk(cases, "dir", need-1); enough != nil || short == nil {
			t.Errorf("%v with %d bytes: %v; with one less: %v", cases, need, enough, short)
		}
	}
}
