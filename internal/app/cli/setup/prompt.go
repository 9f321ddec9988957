package setup

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"

	"lockstep/internal/app/cli/command"
	"lockstep/internal/app/ui"
	"lockstep/internal/base/input"
)

// prompt completes the clusters that no flag gives.
func (o *options) prompt(ctx context.Context, e *command.Env) (err error) {
	lines := bufio.NewScanner(e.Stdin)
	ask := func(question string) (string, error) {
		fmt.Fprintf(e.Stderr, "  %s: ", question)
		return input.Await(ctx, func() (string, error) {
			if !lines.Scan() {
				return "", ui.Refused(errors.New("no answer: nothing was written"))
			}
			return input.Trim(lines.Text()), nil
		})
	}
	for i := range o.clusters {
		for c := &o.clusters[i]; !c.given(); {
			if !e.Interactive {
				return ui.Usage(fmt.Errorf("there is no terminal to prompt on: give --%s or --%[1]s-properties", c.Role))
			}
			ui.Printf(e.Stderr, "The %s cluster (%s). Give one or both; Enter skips.\n", c.Role, c.Name)
			c.Servers, err = ask("Bootstrap servers (host:port)")
			if err != nil {
				return err
			}
			c.Properties, err = ask("client.properties file, for TLS or a login")
			if err != nil {
				return err
			}
			c.Properties = expandHome(c.Properties)
		}
	}
	return nil
}

// expandHome expands a leading ~/ in a path typed at a prompt, as the shell does for an argument.
func expandHome(file string) string {
	if home, err := os.UserHomeDir(); err == nil && strings.HasPrefix(file, "~/") {
		return filepath.Join(home, file[1:])
	}
	return file
}
