package textfile

import (
	"fmt"
	"io"
	"os"
)

// maxSize is far above any file of settings or keys. It stops a wrong path, such as that of a backup.
const maxSize = 8 << 20

// Read returns the text of a small file, as Plain converts it.
func Read(path string) ([]byte, error) {
	f, err := os.Open(path)
	if err != nil {
		return nil, err
	}
	defer f.Close()
	text, err := io.ReadAll(io.LimitReader(f, maxSize+1))
	if len(text) > maxSize {
		return nil, fmt.Errorf("%s exceeds the limit of %d MiB: check that it is the right file", path, maxSize>>20)
	}
	if err != nil {
		return nil, err
	}
	text, err = Plain(text)
	if err != nil {
		return nil, fmt.Errorf("%s %w", path, err)
	}
	return text, nil
}
