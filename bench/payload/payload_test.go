package payload

import (
	"encoding/json"
	"strings"
	"testing"
)

func TestJSONIsValidAndHasItsSize(t *testing.T) {
	for size := SmallBytes; size < 1200; size++ {
		if v := JSON(size); len(v) != size || !json.Valid([]byte(v)) || strings.Contains(v, " ") {
			t.Fatalf("JSON(%d) has %d bytes: %s", size, len(v), v)
		}
	}
}

func TestPoolRepeatsNoValueSoon(t *testing.T) {
	seen := map[string]bool{}
	for range poolBytes / SmallBytes {
		seen[Small()] = true
	}
	if len(seen) != poolBytes/SmallBytes {
		t.Errorf("got %d different values, want %d", len(seen), poolBytes/SmallBytes)
	}
}
