// Package move plans, shows and commits a change of consumer group offsets, for the offsets and snapshot commands.
package move
