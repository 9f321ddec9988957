package standby

import (
	"os"
	"os/user"
)

// Operator returns user@host of this process, to record who ran a command.
func Operator() string {
	name := "unknown"
	if u, err := user.Current(); err == nil {
		name = u.Username
	}
	host, err := os.Hostname()
	if err != nil {
		return name
	}
	return name + "@" + host
}
