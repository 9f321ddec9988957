//go:build synctests

package kafkatest

const canSimulate = true
