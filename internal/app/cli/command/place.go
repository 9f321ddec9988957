package command

import (
	"fmt"
	"os"
	"path/filepath"

	"lockstep/internal/app/ui"
	"lockstep/internal/base/input"
)

// CheckPath rejects a path that was probably meant as a reference or a URL, so that nothing is created under that name. It only
// warns if the path exists, or is in a directory of such a name that does. what names the argument or flag.
func (e *Env) CheckPath(what, name string) error {
	why, parent := input.Misread(name), filepath.Dir(filepath.Clean(name))
	kind := "local path"
	if info, err := os.Stat(name); err == nil && info.IsDir() {
		kind = "directory"
	}
	switch shown := input.Shown(input.Absolute(name)); {
	case why == "":
	case input.Exists(name) || input.Misread(parent) != "" && input.Exists(parent):
		ui.Printf(e.Stderr, "warning: %s %s; the %s %s is used; move it, and give its new path\n", what, why, kind, shown)
	default:
		return ui.Usage(fmt.Errorf("%s %s: write an absolute path; %s is used only if it exists already", what, why, shown))
	}
	return nil
}
