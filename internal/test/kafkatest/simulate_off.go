//go:build !synctests

package kafkatest

const canSimulate = false
