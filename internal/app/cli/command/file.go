package command

import (
	"errors"
	"io"
	"os"
)

// WriteNewFile creates a file that only its owner can read. It fails if the file exists, and leaves none if write fails.
func WriteNewFile(path string, write func(io.Writer) error) error {
	f, err := os.OpenFile(path, os.O_CREATE|os.O_EXCL|os.O_WRONLY, 0o600)
	if err != nil {
		return err
	}
	if err = write(f); err == nil {
		err = f.Sync()
	}
	if err = errors.Join(err, f.Close()); err != nil {
		_ = os.Remove(path) // the first error is the one to report
	}
	return err
}
