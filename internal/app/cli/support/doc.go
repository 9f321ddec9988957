// Package support writes support bundles: one archive with the status, configuration, metrics and profiles of a node.
//
// A bundle is made when something is broken, so every file is optional, and the index says why one is missing. It is sent to
// other people, so all text passes through redact.go, and nothing is copied from a file or from the environment.
package support
