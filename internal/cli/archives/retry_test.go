package archives_test

import "testing"

// A restore that stops before its first record leaves empty topics with unlimited retention.
func TestRestore_SecondAttemptAppliesRetention(t *testing.T) {
	t.Parallel()
	v, _, _ := fakeVault(t)
	v.topic("orders", 1, "retention.ms=864000000")
	v.archive()
	v.produce("orders", 10, 1)
	v.archive()
	repair := v.damage(2)
	v.restore(5).says("0 records copied")
	v.wantConfigs("orders", "retention.ms=-1")

	repair()
	v.restore(0)
	v.wantRecords("orders", v.held("orders"))
	v.wantConfigs("orders", "retention.ms=864000000")
}
