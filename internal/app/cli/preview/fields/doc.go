// Package fields lists the fields of sampled records, and guesses which of them hold personal data. It does no I/O.
package fields
