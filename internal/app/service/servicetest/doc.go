// Package servicetest runs the service inside a test, between two fake clusters.
package servicetest
