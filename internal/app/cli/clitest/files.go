package clitest

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
)

// TempFile writes a file into a new temporary directory, and returns its path.
func TempFile(t testing.TB, name, text string) string {
	t.Helper()
	return WriteFile(t, filepath.Join(t.TempDir(), name), text)
}

// WriteFile creates or replaces a file, and returns its path.
func WriteFile(t testing.TB, file, text string) string {
	t.Helper()
	if err := os.WriteFile(file, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	return file
}

// ReadFile returns a file's text.
func ReadFile(t testing.TB, file string) string {
	t.Helper()
	text, err := os.ReadFile(file)
	if err != nil {
		t.Fatal(err)
	}
	return string(text)
}

// Edit replaces the first occurrence of old, which a file must have, and returns the file's path.
func Edit(t testing.TB, file, old, with string) string {
	t.Helper()
	text := ReadFile(t, file)
	if !strings.Contains(text, old) {
		t.Fatalf("%s lacks %q:\n%s", file, old, text)
	}
	return WriteFile(t, file, strings.Replace(text, old, with, 1))
}
