// Package apiview turns groups, topics, lanes and offset maps into the values of the API.
// The service and the standby package share it, so that both give the same responses. It does no I/O.
package apiview
