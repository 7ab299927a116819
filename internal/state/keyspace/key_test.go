package keyspace_test

import (
	"testing"
	"unsafe"

	"github.com/millrace-io/millrace/internal/state/keyspace"
)

// Keys grow in steps of 16 bytes. One more field would cost that much for many keys of every database.
func TestKeyFitsItsSizeClass(t *testing.T) {
	if size := unsafe.Sizeof(keyspace.Key{}); size != 32 {
		t.Errorf("a Key has %d bytes, not 32", size)
	}
}
