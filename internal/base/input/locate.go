package input

import (
	"os"
	"path/filepath"
	"strings"
)

// Locate finds a path that one of the files names. A relative path stays as it is if it exists in the current directory, or
// beside none of the files.
func Locate(name string, files ...string) string {
	if name == "" || Exists(name) {
		return name
	}
	for _, file := range files {
		if other := Beside(file, name); Exists(other) {
			return other
		}
	}
	return name
}

// Beside returns what name means in the directory of file. The result is not cleaned: after a symbolic link, that would change
// the meaning of "..".
func Beside(file, name string) string {
	dir, _ := filepath.Split(file)
	if dir == "" || filepath.IsAbs(name) {
		return name
	}
	return dir + strings.TrimPrefix(name, "./")
}

// Exists reports whether there is a directory entry of that name, even a broken symbolic link.
func Exists(name string) bool {
	_, err := os.Lstat(name)
	return err == nil
}
