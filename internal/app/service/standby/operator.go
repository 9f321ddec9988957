package standby

import (
	"os"
	"os/user"
)

// Operator says who gives an order: the user and the machine.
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
