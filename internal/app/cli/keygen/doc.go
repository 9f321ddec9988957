// Package keygen is the command that creates the certificate, tokens and cluster secret of a first secured installation.
package keygen
