package replicator

import (
	"testing"

	"lockstep/internal/test/kafkatest"
)

func TestMain(m *testing.M) { kafkatest.Main(m) }
