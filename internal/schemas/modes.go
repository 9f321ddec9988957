package schemas

import (
	"cmp"
	"context"
	"fmt"
	"net/http"
	"net/url"
)

// The modes of a registry or a subject.
const (
	modeImport    = "IMPORT"
	modeReadWrite = "READWRITE"
)

// setting is the body of the requests and responses for modes and compatibility levels.
type setting struct {
	Mode     string `json:"mode,omitempty"`
	Level    string `json:"compatibilityLevel,omitempty"`
	NewLevel string `json:"compatibility,omitempty"`
}

// settingOf reads a subject's own mode or config, which is empty if it has none. The subject "" is the registry as a whole.
func (c *client) settingOf(ctx context.Context, kind, subject string) (setting, error) {
	what, path := "read the global "+kind, "/"+kind
	if subject != "" {
		what, path = fmt.Sprintf("read the %s of %q", kind, subject), path+"/"+url.PathEscape(subject)
	}
	var s setting
	if err := c.get(ctx, what, path, &s); err != nil && (subject == "" || !notFound(err)) {
		return s, err
	}
	return s, nil
}

func (c *client) mode(ctx context.Context, subject string) (string, error) {
	s, err := c.settingOf(ctx, "mode", subject)
	return s.Mode, err
}

func (c *client) level(ctx context.Context, subject string) (string, error) {
	s, err := c.settingOf(ctx, "config", subject)
	return cmp.Or(s.Level, s.NewLevel), err
}

// setMode sets a subject's own mode, or removes it if mode is "". Without force, IMPORT would delete the soft-deleted versions
// permanently, and be rejected for a subject that has others.
func (c *client) setMode(ctx context.Context, subject, mode string) error {
	what, path := fmt.Sprintf("set the mode of %q", subject), "/mode/"+url.PathEscape(subject)
	if mode == "" {
		return c.do(ctx, what, http.MethodDelete, path, nil, nil)
	}
	return c.do(ctx, what, http.MethodPut, path+"?force=true", setting{Mode: mode}, nil)
}

func (c *client) setLevel(ctx context.Context, subject, level string) error {
	return c.do(ctx, fmt.Sprintf("set the compatibility level of %q", subject), http.MethodPut, "/config/"+url.PathEscape(subject), setting{NewLevel: level}, nil)
}
