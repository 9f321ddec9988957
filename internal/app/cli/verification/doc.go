// Package verification holds lockstep verify.
package verification
