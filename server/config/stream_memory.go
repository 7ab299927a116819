package config

import "errors"

// The values of stream-memory that are not a size.
const (
	StreamMemoryAll  = "all"
	StreamMemoryAuto = "auto"
)

const minStreamMemory = 1 << 20

func isStreamMemory(value string) error {
	if value == StreamMemoryAll || value == StreamMemoryAuto {
		return nil
	}
	if n, err := parseSize(value); err != nil || n < minStreamMemory {
		return errors.New("must be all, auto, or a size of at least 1mb")
	}
	return nil
}

func portableStreamMemory(value string) string {
	n, err := parseSize(value)
	if err != nil || portableQuantity.MatchString(value) {
		return value
	}
	return formatSize(n)
}

// StreamMemoryBytes returns stream-memory if it is a size, and 0 otherwise.
func (c *Config) StreamMemoryBytes() int64 {
	n, err := parseSize(c.StreamMemory)
	if err != nil {
		return 0
	}
	return n
}
