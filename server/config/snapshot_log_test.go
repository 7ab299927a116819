package config_test

import "testing"

func TestSnapshotLogIsAutomaticOnlyIfUnset(t *testing.T) {
	if !load(t).AutoSnapshotLog() {
		t.Error("the default is fixed")
	}
	for _, size := range []string{"64mb", "256mb"} {
		if load(t, "--snapshot-log-bytes", size).AutoSnapshotLog() {
			t.Errorf("%s is not fixed", size)
		}
	}
}
