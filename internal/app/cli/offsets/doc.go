// Package offsets holds the commands offsets and translate.
package offsets
