package replicator

import (
	"errors"
	"go/ast"
	"go/parser"
	"go/token"
	"go/types"
	"path/filepath"
	"reflect"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"lockstep/internal/kafka"
	"lockstep/internal/model"
)

// lifecycleWrites lists where a file assigns a field of a lane's lifecycle, or calls one of the two functions that do it unchecked.
func lifecycleWrites(t *testing.T, name string) (found []string) {
	t.Helper()
	files := token.NewFileSet()
	file, err := parser.ParseFile(files, name, nil, 0)
	if err != nil {
		t.Fatal(err)
	}
	guarded := []string{"lifecycle", "enterLocked", "setStateLocked"}
	for f := range reflect.TypeFor[lifecycle]().Fields() {
		guarded = append(guarded, f.Name)
	}
	ast.Inspect(file, func(n ast.Node) bool {
		var written []ast.Expr
		switch n := n.(type) {
		case *ast.AssignStmt:
			written = n.Lhs
		case *ast.CallExpr:
			written = []ast.Expr{n.Fun}
		}
		for _, e := range written {
			s, ok := e.(*ast.SelectorExpr)
			if !ok || !slices.Contains(guarded, s.Sel.Name) {
				continue
			}
			if of := types.ExprString(s.X); of == "l" || strings.HasSuffix(of, "lane") || strings.HasSuffix(of, "]") {
				found = append(found, files.Position(e.Pos()).String()+": "+types.ExprString(e))
			}
		}
		return true
	})
	return found
}

func TestLifecycle_OnlyItsFileAssigns(t *testing.T) {
	t.Parallel()
	if len(lifecycleWrites(t, "lifecycle.go")) == 0 {
		t.Fatal("no assignment is found in lifecycle.go itself")
	}
	names, err := filepath.Glob("*.go")
	if err != nil {
		t.Fatal(err)
	}
	for _, name := range names {
		if name == "lifecycle.go" || strings.HasSuffix(name, "_test.go") {
			continue
		}
		for _, at := range lifecycleWrites(t, name) {
			t.Errorf("%s: use a transition of lifecycle.go", at)
		}
	}
}

// Each case starts with two batches in flight, one more prepared and one chunk fetched.
func TestLifecycle_WhatEachPhaseAllows(t *testing.T) {
	t.Parallel()
	paused := &departure{state: model.StatePaused}
	for name, c := range map[string]struct {
		first       error // the response to the first batch
		then        func(*lane)
		due, after  phase // with the second batch in flight, and after its response
		fetch, send bool  // while the second is in flight
	}{
		"acknowledged":  {due: phaseCopying, after: phaseCopying, fetch: true, send: true},
		"no response":   {first: errors.New("connection cut"), due: phaseRepairDue, after: phaseRepairing, fetch: true},
		"bad checksum":  {first: kerr.CorruptMessage, due: phaseReopenDue, after: phaseOpening},
		"fenced":        {first: kerr.ProducerFenced, due: phaseFenced, after: phaseOpening},
		"rejected":      {first: kerr.InvalidRecord, due: phaseStopDue, after: phaseStopped},
		"stopped":       {then: func(l *lane) { l.stop(model.ReasonSourceDeleted, "") }, due: phaseStopDue, after: phaseStopped},
		"source forked": {then: func(l *lane) { l.reopenTruncated(1) }, due: phaseCopying, after: phaseOpening, fetch: true},
		"draining":      {then: func(l *lane) { l.departLocked(paused) }, due: phaseCopying, after: phaseCopying},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			_, l, s := newOpenLane(t)
			withoutMerging(l)
			feed(t, l, 100, 1, 1, 1, 1)
			l.settle(l.take(s), 10, nil)
			first, second := l.take(s), l.take(s)
			l.prepare.chunks = []chunk{{buf: newBuffer(l.m.budget, 0)}}
			if l.settle(first, 11, c.first); c.then != nil {
				c.then(l)
			}
			if l.phase != c.due || l.mayFetchLocked() != c.fetch || l.mayPrepareLocked() != c.fetch || l.maySendLocked() != c.send || l.atRestLocked() {
				t.Errorf("phase %d, fetch %v, prepare %v, send %v, at rest %v; want %+v",
					l.phase, l.mayFetchLocked(), l.mayPrepareLocked(), l.maySendLocked(), l.atRestLocked(), c)
			}
			if l.settle(second, 12, c.first); l.currentPhase() != c.after {
				t.Errorf("phase %d after the last response, want %d", l.phase, c.after)
			}
		})
	}
}

// The source's offsets are still listed for a lane that is not open, so it sees a hanging transaction end.
//
//lockstep:race
func TestLifecycle_EndOfAHangingTransactionDoesNotResumeALane(t *testing.T) {
	t.Parallel()
	for want, end := range map[model.State]func(*lane){
		model.StateStopped: func(l *lane) { l.stop(model.ReasonTargetLost, "") },
		model.StatePaused:  func(l *lane) { l.releaseLocked(&departure{state: model.StatePaused}) },
		model.StateOpening: (*lane).reopenLocked,
	} {
		m, l, _ := newOpenLane(t)
		l.fault = faultState{} // it has no source leader
		l.setSourceOffsets(0, 100, 200, m.now())
		l.showHangingTxn(txnWait{stable: 100}, kafka.Producer{TxnStart: 100}, time.Hour, m.now())
		if l.reason != model.ReasonHangingTxn {
			t.Fatalf("the lane is %s %s", l.state, l.reason)
		}
		end(l)
		if l.setSourceOffsets(0, 200, 200, m.now()); l.state != want {
			t.Errorf("a lane that was %s shows as %s", want, l.state)
		}
	}
}
