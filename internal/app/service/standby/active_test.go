package standby

import (
	"errors"
	"testing"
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
