// Package service is what lockstep run runs: it starts and stops links, reloads the configuration and serves the API.
// It knows no terminal, flags or exit codes; an error that means "refused" or "partly done" is a model.OutcomeError.
// Start with node.go. links.go supervises the links, and link.go runs one.
// Each task of a link is a type with a Run method; linkenv.go has what they share.
package service
