package backuptest

import (
	"os"
	"path/filepath"
	"testing"
)

// PublicKey is the value for backup-key. The golden files are encrypted to it.
const PublicKey = "age1trglewfggrcw4402jv4dn9ckk4a8syrkkyxk7en63vvyzvk9zeeqa33zu8"

// KeyFile returns the absolute path of the file with the private key. The working directory must be inside the module.
func KeyFile(t testing.TB) string {
	t.Helper()
	dir, err := os.Getwd()
	if err != nil {
		t.Fatal(err)
	}
	for ; dir != filepath.Dir(dir); dir = filepath.Dir(dir) {
		path := filepath.Join(dir, "server", "backup", "testdata", "key.txt")
		if _, err := os.Stat(path); err == nil {
			return path
		}
	}
	t.Fatal("the test key is missing, or the working directory is outside the module")
	return ""
}
