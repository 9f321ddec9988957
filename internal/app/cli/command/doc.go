// Package command holds what all commands share: the global flags, the configuration, and the way to a service or a target.
package command
