package export

import (
	"fmt"
	"strings"

	"github.com/millrace-io/millrace/rdb"
)

// For returns the options for the newest format that a program can load. program is a Redis version
// such as 7, 7.2 or 7.0.15, "valkey", a Valkey version such as valkey-9.1, "jsonl" for any other
// program, or "" for any Redis from 7.0 and any Valkey.
func For(program string) (Options, error) {
	// Valkey has its own version numbers, and its formats diverge from Redis after 7.2.
	name := strings.ToLower(program)
	switch name {
	case "jsonl":
		return Options{}, nil
	case "":
		return Options{For: rdb.For70, anyVersion: true}, nil
	case "8":
		return Options{For: rdb.For74, anyVersion: true}, nil
	case "valkey", "valkey-9":
		return Options{For: rdb.For72, anyVersion: true}, nil
	}

	version, isValkey := strings.CutPrefix(name, "valkey-")
	var major, minor, patch uint
	if _, err := fmt.Sscanf(version+".0.0.", "%d.%d.%d.", &major, &minor, &patch); err == nil {
		if isValkey {
			return Options{For: rdb.For72, sinceValkey91: major > 9 || major == 9 && minor >= 1}, nil
		}
		for _, first := range []struct {
			major, minor uint
			version      rdb.Version
		}{{8, 8, rdb.For88}, {8, 6, rdb.For86}, {7, 4, rdb.For74}, {7, 2, rdb.For72}, {7, 0, rdb.For70}, {5, 0, rdb.For50}} {
			if major > first.major || major == first.major && minor >= first.minor {
				return Options{For: first.version}, nil
			}
		}
	}
	return Options{}, fmt.Errorf("%s is not supported: specify Redis version 5 or later (such as 7.2), valkey, a Valkey version (such as valkey-9.1) or jsonl", program)
}
