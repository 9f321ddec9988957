// Package preview holds lockstep rules suggest and rules test, which work on recent records of a link's source.
package preview
