package backup

import (
	"fmt"
	"hash/crc32"
	"strings"
)

// checksumField begins the last JSON field of a backup's header. Older versions ignore the field, so it needs no new format version.
const checksumField = `,"crc32c":"`

// withChecksum returns the complete first line of a backup, given that line without its checksum and line feed.
func withChecksum(line string) string {
	covered := strings.TrimSuffix(line, "}")
	sum := crc32.Checksum([]byte(covered), crc32.MakeTable(crc32.Castagnoli))
	return fmt.Sprintf("%s%s%08x\"}\n", covered, checksumField, sum)
}

// checksumMatches reports whether the first line of a backup has the right checksum, or none, as before version 0.4.0.
func checksumMatches(line string) bool {
	at := strings.LastIndex(line, checksumField)
	return at < 0 || line == withChecksum(line[:at]+"}")
}
