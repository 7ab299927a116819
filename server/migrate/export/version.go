package export

import (
	"fmt"
	"strings"

	"github.com/millrace-io/millrace/rdb"
)

// For returns the newest format that a program can load. program is a Redis version such as 7, 7.2 or 7.0.15, "valkey", or "jsonl" for
// any other program.
func For(program string) (rdb.Version, error) {
	switch strings.ToLower(program) {
	case "jsonl":
		return 0, nil
	case "valkey": // Valkey has its own version numbers, and its formats diverge from Redis after 7.2
		return rdb.For72, nil
	}
	var major, minor, patch uint
	if _, err := fmt.Sscanf(program+".0.0.", "%d.%d.%d.", &major, &minor, &patch); err == nil {
		for _, first := range []struct {
			major, minor uint
			version      rdb.Version
		}{{8, 8, rdb.For88}, {8, 6, rdb.For86}, {7, 4, rdb.For74}, {7, 2, rdb.For72}, {7, 0, rdb.For70}, {5, 0, rdb.For50}} {
			if major > first.major || major == first.major && minor >= first.minor {
				return first.version, nil
			}
		}
	}
	return 0, fmt.Errorf("%s is not supported: specify Redis version 5 or later (such as 7.2), valkey or jsonl", program)
}
