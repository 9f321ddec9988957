package cluster

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"

	"github.com/google/uuid"
	"golang.org/x/sys/unix"
)

// ErrInUse says that another process holds the data directory.
var ErrInUse = errors.New("another lockstep process uses this data directory")

// Home is a data directory that this process has locked. A node that runs alone records its ownership of links under ID. The
// lock shows that the previous process with that ID has ended, so this one may resume its links without waiting.
type Home struct {
	ID   string // the directory's identity, a UUID; not the Raft cluster's id, which is View.Cluster
	lock *os.File
}

// Open creates the directory if needed, locks it and reads its identity, or generates one at the first start. The error wraps
// ErrInUse if another process still holds the lock after a few seconds.
func Open(dir string) (*Home, error) {
	if err := os.MkdirAll(dir, 0o700); err != nil {
		return nil, fmt.Errorf("create data directory: %w", err)
	}
	lock, err := os.OpenFile(filepath.Join(dir, "lock"), os.O_CREATE|os.O_RDWR, 0o600)
	if err != nil {
		return nil, fmt.Errorf("open data directory: %w", err)
	}
	if err := lockFile(lock, unix.LOCK_EX); err != nil {
		return nil, errors.Join(fmt.Errorf("lock data directory %s: %w: stop it, or set node.data_dir to another directory", dir, ErrInUse), lock.Close())
	}
	id, err := loadIdentity(filepath.Join(dir, "cluster-id"))
	if err != nil {
		return nil, errors.Join(err, lock.Close())
	}
	return &Home{ID: id, lock: lock}, nil
}

// Close unlocks the directory.
func (h *Home) Close() error {
	// Unlock explicitly: a child process shares the descriptor between fork and exec, and would keep the lock after Close.
	if file, err := h.lock.SyscallConn(); err == nil {
		_ = file.Control(func(fd uintptr) { _ = unix.Flock(int(fd), unix.LOCK_UN) })
	}
	return h.lock.Close()
}

func loadIdentity(file string) (string, error) {
	text, err := os.ReadFile(file)
	if errors.Is(err, os.ErrNotExist) {
		return createIdentity(file)
	}
	if err != nil {
		return "", fmt.Errorf("read identity: %w", err)
	}
	id, err := uuid.Parse(strings.TrimSpace(string(text)))
	if err != nil {
		return "", fmt.Errorf("read identity: %s does not hold a UUID: restore it from a backup, or remove it to join as a new instance: %w", file, err)
	}
	return id.String(), nil
}

// createIdentity generates an identity and writes it atomically, so that a crash cannot leave a partial file.
func createIdentity(file string) (string, error) {
	id := uuid.NewString()
	tmp := file + ".new"
	if err := writeSynced(tmp, id+"\n"); err != nil {
		return "", fmt.Errorf("write identity: %w", err)
	}
	if err := os.Rename(tmp, file); err != nil {
		return "", fmt.Errorf("write identity: %w", err)
	}
	return id, nil
}

func writeSynced(name, text string) error {
	f, err := os.OpenFile(name, os.O_CREATE|os.O_WRONLY|os.O_TRUNC, 0o600)
	if err != nil {
		return err
	}
	_, err = f.WriteString(text)
	return errors.Join(err, f.Sync(), f.Close())
}
