package redisimport

import (
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"

	"github.com/millrace-io/millrace/internal/textfile"
)

// Find returns the data files in a Redis directory, in the order in which Redis loads them: the AOF, or else dump.rdb.
func Find(dir string) ([]string, error) {
	for _, pattern := range []string{"*.manifest", filepath.Join("*", "*.manifest")} {
		manifests, err := filepath.Glob(filepath.Join(dir, pattern))
		switch {
		case err != nil:
			return nil, err
		case len(manifests) > 1:
			return nil, fmt.Errorf("found several AOFs: specify the directory of one, such as %s", filepath.Dir(manifests[0]))
		case len(manifests) == 1:
			return inManifest(manifests[0])
		}
	}
	for _, name := range []string{"appendonly.aof", "dump.rdb"} {
		path := filepath.Join(dir, name)
		if info, err := os.Stat(path); err == nil && info.Size() > 0 {
			return []string{path}, nil
		}
	}
	return nil, errors.New("no Redis data found: expected an appendonlydir, an appendonly.aof or a dump.rdb")
}

// CheckWhole returns an error if a file is only one part of a multi-part AOF.
func CheckWhole(path string) error {
	dir := filepath.Dir(path)
	files, _ := Find(dir) // a file outside a data directory is complete
	if len(files) > 1 && slices.Contains(files, filepath.Clean(path)) {
		return fmt.Errorf("%s is one of the %d files of a multi-part AOF: specify the directory %s, or copy the file elsewhere to import it alone",
			path, len(files), dir)
	}
	return nil
}

// NewerDump returns the path of the directory's dump.rdb if it is newer than all AOF files, and "" otherwise.
func NewerDump(dir string, aof []string) string {
	path := filepath.Join(dir, "dump.rdb")
	dump, err := os.Stat(path)
	if err != nil {
		return ""
	}
	for _, file := range aof {
		if info, err := os.Stat(file); err != nil || !dump.ModTime().After(info.ModTime()) {
			return ""
		}
	}
	return path
}

// inManifest returns the files that the manifest of an AOF lists: the base (type b), then the increments (type i). History files
// (type h) are obsolete.
func inManifest(path string) ([]string, error) {
	text, err := textfile.Read(path)
	if err != nil {
		return nil, err
	}
	byType := map[string][]string{}
	for line := range strings.Lines(string(text)) {
		line = strings.TrimSpace(line)
		if line == "" || line[0] == '#' {
			continue
		}
		fields := manifestFields(line)
		name, kind := fields["file"], fields["type"]
		if name == "" || filepath.Base(name) != name || kind != "b" && kind != "i" && kind != "h" {
			return nil, fmt.Errorf("%s: invalid file name or type in line %q", path, line)
		}
		byType[kind] = append(byType[kind], filepath.Join(filepath.Dir(path), name))
	}
	files := append(byType["b"], byType["i"]...)
	if len(files) == 0 {
		return nil, fmt.Errorf("%s lists no files", path)
	}
	return files, nil
}

// manifestFields parses a line of name-value pairs. The pairs may be in any order, and words may be quoted.
func manifestFields(line string) map[string]string {
	var words []string
	for line != "" {
		word, rest, _ := strings.Cut(line, " ")
		if quoted, err := strconv.QuotedPrefix(line); err == nil {
			word, _ = strconv.Unquote(quoted) // QuotedPrefix has checked it
			rest = line[len(quoted):]
		}
		words = append(words, word)
		line = strings.TrimSpace(rest)
	}
	fields := map[string]string{}
	for i := 1; i < len(words); i += 2 {
		fields[strings.ToLower(words[i-1])] = words[i]
	}
	return fields
}

// FileParts returns one Part per file. watch wraps each file when it is opened.
func FileParts(paths []string, watch func(*os.File) io.ReadCloser) (parts []Part) {
	for _, path := range paths {
		parts = append(parts, Part{path, func() (io.ReadCloser, error) {
			file, err := os.Open(path)
			if err != nil {
				return nil, err
			}
			return watch(file), nil
		}})
	}
	return parts
}

// TemporaryPart buffers the output of write in a temporary file, for a source that can be read only once. done frees the disk space.
func TemporaryPart(name string, write func(io.Writer) error) (part Part, done func() error, err error) {
	file, err := unnamedFile()
	if err != nil {
		return Part{}, nil, err
	}
	if err := write(file); err != nil {
		return Part{}, nil, errors.Join(err, file.Close())
	}
	return Part{name, func() (io.ReadCloser, error) {
		_, err := file.Seek(0, io.SeekStart)
		return io.NopCloser(file), err
	}}, file.Close, nil
}

// unnamedFile returns an unlinked temporary file.
func unnamedFile() (*os.File, error) {
	file, err := os.CreateTemp("", "millrace-import-")
	if err != nil {
		return nil, err
	}
	return file, os.Remove(file.Name())
}
