package command

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"path/filepath"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"lockstep/api"
	"lockstep/internal/app/apitoken"
	"lockstep/internal/app/ui"
	"lockstep/internal/base/phrase"
)

// explainWithin bounds asking the service for its token's file.
const explainWithin = 5 * time.Second

// errNoToken is the refusal of a service without api.tokens.
var errNoToken = &api.Error{Code: api.CodeForbidden, Message: "this command needs the service's token"}

// SignInLink returns the address of the service's console, with this command's token if the service needs one.
func (e *Env) SignInLink(cmd *cobra.Command) (string, error) {
	svc, err := e.Service(cmd)
	if err != nil {
		return "", err
	}
	who, err := svc.WhoAmI(cmd.Context())
	console := strings.TrimSuffix(userInfo.ReplaceAllString(e.called.server, "$1"), "/") + "/"
	switch {
	case err != nil:
		return "", err
	case !who.Tokens && who.Role != api.RoleAdmin:
		return "", errNoToken
	case e.called.token == "": // an older release needs none
		return console, nil
	}
	return apitoken.Link(console, e.called.token), nil
}

// ExplainRefusal returns err, or the command that works if err is the lack of the service's own token. Only the service knows
// where that is: its data directory may be relative, or come from a flag.
func (e *Env) ExplainRefusal(ctx context.Context, err error) error {
	if refusal, ok := errors.AsType[*api.Error](err); !ok || refusal.Code != api.CodeForbidden || e.called.svc == nil {
		return err
	}
	ctx, cancel := context.WithTimeout(ctx, explainWithin)
	defer cancel()
	who, _ := e.called.svc.WhoAmI(ctx) // without a response it names no file
	// Whatever listens there must not talk the user into sending it another file.
	if who.TokenFile != apitoken.File(filepath.Dir(who.TokenFile)) {
		return err
	}
	token, unreadable := apitoken.Read(who.TokenFile)
	if unreadable == nil && token == e.called.token && who.Role != api.RoleAdmin {
		unreadable = errors.New("the service rejects the one on this machine")
	}
	return fmt.Errorf("%w. %s", errNoToken, tokenAdvice(e.Args, who, unreadable))
}

// tokenAdvice says how to run a command line with the token that who names.
func tokenAdvice(args []string, who api.WhoAmI, unreadable error) string {
	line := Typed(withTokenFile(args, who.TokenFile))
	switch {
	case unreadable == nil:
		return "Run:\n" + ui.CommandIndent + line
	case errors.Is(unreadable, fs.ErrPermission):
		return "Run:\n" + ui.CommandIndent + "sudo -u " + phrase.ShellWord(who.TokenOwner) + " " + line
	}
	return fmt.Sprintf("It should be in %q (%v). Run the command where the service runs, or restart the service, which creates a new token", who.TokenFile, unreadable)
}

// withTokenFile returns the arguments with this --token-file in place of any other.
func withTokenFile(args []string, file string) (out []string) {
	const flag = "--token-file"
	for i := 0; i < len(args); i++ {
		switch arg := args[i]; {
		case arg == "--":
			return append(append(out, flag, file), args[i:]...)
		case arg == flag:
			i++
		case !strings.HasPrefix(arg, flag+"="):
			out = append(out, arg)
		}
	}
	return append(out, flag, file)
}
