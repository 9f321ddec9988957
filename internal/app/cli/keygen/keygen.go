package keygen

import (
	"crypto/rand"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"unicode"
	"unicode/utf8"

	"github.com/spf13/cobra"

	"lockstep/api"
	"lockstep/internal/app/cli/command"
	"lockstep/internal/app/ui"
)

const (
	certFile   = "api.crt"
	keyFile    = "api.key"
	secretFile = "cluster.secret"
)

var roles = [...]api.Role{api.RoleViewer, api.RoleOperator, api.RoleAdmin}

func tokenFile(role api.Role) string { return string(role) + ".token" }

// Command returns lockstep keygen.
func Command(e *command.Env) *cobra.Command {
	var hosts []string
	c := &cobra.Command{
		Use:   "keygen DIR",
		Short: "Create a certificate, tokens and a cluster secret",
		Long: `Create a self-signed certificate for the API (api.crt, api.key), a token for each role
(viewer.token, operator.token, admin.token) and cluster.secret in DIR, and print the YAML that
uses them. Existing files are kept: to replace one, delete it and run keygen again.

Only the owner can read the secrets, so run it as the user of the service. Run it once, and copy
DIR to the other nodes. The certificate is valid for 825 days.`,
		Example: `  lockstep keygen keys
  lockstep keygen /var/lib/lockstep/keys --host lockstep.example --host 10.0.0.11`,
		Args: cobra.ExactArgs(1),
		RunE: func(_ *cobra.Command, args []string) error {
			if err := e.CheckOutput("table"); err != nil {
				return err
			}
			path, err := filepath.Abs(args[0])
			if err != nil {
				return err
			}
			if args[0] == "" || !utf8.ValidString(path) || strings.ContainsFunc(path, unicode.IsControl) {
				return ui.Usage(fmt.Errorf("directory %q: the name must be UTF-8 text without control characters", args[0]))
			}
			if err := checkHosts(hosts); err != nil {
				return ui.Usage(err)
			}
			if err := e.CheckPath("the directory's name", args[0]); err != nil {
				return err
			}
			d := directory{path: path, notes: e.Stderr}
			if err := d.fill(hosts); err != nil {
				return err
			}
			_, err = io.WriteString(e.Stdout, d.yaml())
			return err
		},
	}
	c.Flags().StringSliceVar(&hosts, "host", nil, "host `name` or IP address for the certificate, besides localhost; repeatable")
	return c
}

// directory is where the files are created.
type directory struct {
	path  string // absolute
	notes io.Writer
}

func (d directory) file(name string) string { return filepath.Join(d.path, name) }

// fill creates the files that are missing.
func (d directory) fill(hosts []string) error {
	if err := os.MkdirAll(d.path, 0o700); err != nil {
		return err
	}
	if err := d.certificate(hosts); err != nil {
		return err
	}
	for _, role := range roles {
		if err := d.create(tokenFile(role), 0o600, newSecret); err != nil {
			return err
		}
	}
	return d.create(secretFile, 0o600, newSecret)
}

func newSecret() ([]byte, error) {
	random := make([]byte, 32)
	_, err := rand.Read(random)
	return fmt.Appendf(nil, "%x\n", random), err
}

// exists counts a dangling link too, so that nothing is written through one.
func (d directory) exists(name string) bool {
	_, err := os.Lstat(d.file(name))
	return err == nil
}

// create writes a file unless it exists. An empty one is kept as well: it is a revoked token.
func (d directory) create(name string, mode fs.FileMode, content func() ([]byte, error)) error {
	path := d.file(name)
	if d.exists(name) {
		ui.Printf(d.notes, "kept %s\n", path)
		return nil
	}
	data, err := content()
	if err != nil {
		return fmt.Errorf("create %s: %w", path, err)
	}
	f, err := os.OpenFile(path, os.O_WRONLY|os.O_CREATE|os.O_EXCL, mode)
	if err != nil {
		return err
	}
	_, err = f.Write(data)
	if err = errors.Join(err, f.Sync(), f.Close()); err != nil {
		return errors.Join(err, os.Remove(path))
	}
	ui.Printf(d.notes, "created %s\n", path)
	return nil
}

// yaml returns the configuration that uses the files.
func (d directory) yaml() string {
	var b strings.Builder
	fmt.Fprintf(&b, "api:\n  listen: \"127.0.0.1:7480\" # 0.0.0.0:7480 serves other machines too\n")
	fmt.Fprintf(&b, "  tls:\n    cert_file: %q\n    key_file: %q\n  tokens:\n", d.file(certFile), d.file(keyFile))
	for _, role := range roles {
		fmt.Fprintf(&b, "    - {name: %s, role: %[1]s, token: %q}\n", role, "file:"+d.file(tokenFile(role)))
	}
	fmt.Fprintf(&b, "cluster:\n  secret: %q\n", "file:"+d.file(secretFile))
	return b.String()
}
