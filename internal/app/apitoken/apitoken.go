// Package apitoken keeps the token that a service creates in its data directory. Without api.tokens, a change through the API needs it.
//
// Each start replaces the token. While the service is down, any local user can listen on its port and receive the token from a
// command, and a backup of the directory has it too. Neither copy works after the next start.
package apitoken

import (
	"crypto/rand"
	"errors"
	"fmt"
	"io/fs"
	"net/url"
	"os"
	"os/user"
	"path/filepath"
	"strconv"
	"strings"

	"lockstep/internal/base/input"
)

const (
	tokenName   = "api.token"
	addressName = "api.address" // where the token may be sent
	minLength   = 16
)

// File returns the token's file in a data directory.
func File(dir string) string { return filepath.Join(dir, tokenName) }

// Create writes a new token for the service at address (host:port). Call it before that listens.
func Create(dir, address string) error {
	err := errors.Join(replace(File(dir), rand.Text()), replace(filepath.Join(dir, addressName), address))
	if err != nil {
		return fmt.Errorf("create the API's token: %w", err)
	}
	return nil
}

// replace does not reuse an existing file, whose mode may let others read it.
func replace(file, line string) error {
	if err := os.Remove(file); err != nil && !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	f, err := os.OpenFile(file, os.O_CREATE|os.O_EXCL|os.O_WRONLY, 0o600)
	if err != nil {
		return err
	}
	_, err = fmt.Fprintln(f, line)
	return errors.Join(err, f.Close())
}

// Read returns the token in a file. Its errors never contain it.
func Read(file string) (string, error) {
	token, err := readLine(file)
	if err == nil && len(token) < minLength {
		return "", fmt.Errorf("%s holds no token", file)
	}
	return token, err
}

// For returns the token in dir if its service listens at address, and otherwise "". The configuration alone does not prove
// that: it may have changed since the start, and a relative directory may be another service's.
func For(dir, address string) string {
	if listens, err := readLine(filepath.Join(dir, addressName)); err != nil || listens != address {
		return ""
	}
	token, _ := Read(File(dir)) // most users may not
	return token
}

func readLine(file string) (string, error) {
	text, err := input.ReadRegular(file, input.MaxSecret)
	return strings.TrimSpace(string(text)), err
}

// Owner returns the user of this process, as sudo -u takes it.
func Owner() string {
	id := strconv.Itoa(os.Geteuid())
	if u, err := user.LookupId(id); err == nil {
		return u.Username
	}
	return "#" + id
}

// Link adds a token to the address of a page of the console. It goes into the fragment, which a browser sends to no server.
func Link(page, token string) string {
	if strings.Contains(page, "#") {
		return page + "&token=" + url.QueryEscape(token)
	}
	return page + "#token=" + url.QueryEscape(token)
}
