// Package validate holds the command validate.
package validate
