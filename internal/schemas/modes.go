package schemas

import (
	"context"
	"fmt"
	"net/http"
	"net/url"
	"time"
)

// The modes of a registry or a subject.
const (
	modeImport    = "IMPORT"
	modeReadWrite = "READWRITE"
)

type modeBody struct {
	Mode string `json:"mode"`
}

// settingPath returns the path of the mode or config of a subject or context. The subject "" is the registry as a whole.
func settingPath(kind, subject string) string {
	if subject == "" {
		return "/" + kind
	}
	return "/" + kind + "/" + url.PathEscape(subject)
}

// readSetting reads a mode or config. It leaves out alone if the subject has none, unless inherit asks for the one that applies then.
func (c *client) readSetting(ctx context.Context, kind, subject string, inherit bool, out any) error {
	what, path := fmt.Sprintf("read the %s of %q", kind, subject), settingPath(kind, subject)
	if subject == "" {
		what = "read the global " + kind
	}
	if inherit {
		path += "?defaultToGlobal=true"
	}
	if err := c.get(ctx, what, path, out); subject == "" || !notFound(err) {
		return err
	}
	return nil
}

// mode returns a subject's own mode, or "". For a context and for the registry, it returns the one that their subjects inherit.
func (c *client) mode(ctx context.Context, subject string) (string, error) {
	var body modeBody
	err := c.readSetting(ctx, "mode", subject, subject == contextOf(subject), &body)
	return body.Mode, err
}

// startImport puts a subject in IMPORT mode, and reports whether it may be in that mode now. Without force, that would delete the
// soft-deleted versions permanently, and be rejected for a subject that has others. A request that has been sent is awaited for a
// while after ctx has ended, since the one that ends the mode could overtake it.
func (c *client) startImport(ctx context.Context, subject string) (changed bool, _ error) {
	settle, cancel := outlasting(ctx, modeTimeout)
	defer cancel()
	err := c.send(ctx, fmt.Sprintf("set the mode of %q", subject), http.MethodPut, func() error {
		if ctx.Err() != nil {
			return context.Cause(ctx)
		}
		err := c.roundTrip(settle, http.MethodPut, settingPath("mode", subject)+"?force=true", modeBody{modeImport}, nil)
		changed = changed || !rejected(err) && !hasStatus(err, http.StatusUnauthorized, http.StatusTooManyRequests)
		return err
	})
	return changed, err
}

// restoreMode sets a subject's own mode, or removes it if mode is "". timeout is that of each attempt.
func (c *client) restoreMode(ctx context.Context, subject, mode string, timeout time.Duration) error {
	return c.send(ctx, fmt.Sprintf("end the IMPORT mode of %q", subject), http.MethodPut, func() error {
		ctx, cancel := context.WithTimeoutCause(ctx, timeout, fmt.Errorf("no response within %s", timeout))
		defer cancel()
		if mode != "" {
			return c.roundTrip(ctx, http.MethodPut, settingPath("mode", subject), modeBody{mode}, nil)
		}
		if err := c.roundTrip(ctx, http.MethodDelete, settingPath("mode", subject), nil, nil); !notFound(err) {
			return err
		}
		return nil
	})
}
