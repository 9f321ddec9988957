package standby

import (
	"errors"
	"testing"

	"lockstep/offsetsync"
)

func TestChooseActive_OneClusterIsEnough(t *testing.T) {
	t.Parallel()
	down, missing := errors.New("down"), noStateError{errors.New("missing")}
	for name, c := range map[string]struct {
		idle [2]bool
		errs [2]error
		want string
	}{
		"before the failback": {idle: [2]bool{false, true}, want: "dr"},
		"after the failback":  {idle: [2]bool{true, false}, want: "dr-back"},
		"before, backup down": {idle: [2]bool{false, true}, errs: [2]error{down, nil}, want: "dr"},
		"after, backup down":  {errs: [2]error{down, nil}, want: "dr-back"},
		"after, primary down": {idle: [2]bool{true, false}, errs: [2]error{nil, down}, want: "dr-back"},
		"neither has run":     {errs: [2]error{missing, missing}, want: "dr"},
		"no state, and down":  {errs: [2]error{missing, down}},
	} {
		if got, err := chooseActive([2]string{"dr", "dr-back"}, c.idle, c.errs); got != c.want || (err != nil) != (c.want == "") {
			t.Errorf("%s: got %q, %v; want %q", name, got, err, c.want)
		}
	}
}

func TestIdleByStops_ActiveUntilTheFailback(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		stops                     []offsetsync.Stop
		reverse, failedBack, want bool
	}{
		"copying":          {},
		"new reverse link": {reverse: true, want: true},
		"withheld":         {reverse: true, stops: []offsetsync.Stop{{ID: offsetsync.BirthStop}}, want: true},
		"released":         {reverse: true, stops: []offsetsync.Stop{{ID: offsetsync.BirthStop, Lifted: true}}},
		"failed over":      {stops: []offsetsync.Stop{{ID: "run"}}},
		"failed back":      {stops: []offsetsync.Stop{{ID: "run"}}, failedBack: true, want: true},
		"wave":             {stops: []offsetsync.Stop{{ID: "run", Topics: []string{"orders"}}}, failedBack: true},
	} {
		if got := idleByStops(c.reverse, c.stops, func(offsetsync.Stop) bool { return c.failedBack }); got != c.want {
			t.Errorf("%s: got %v, want %v", name, got, c.want)
		}
	}
}
