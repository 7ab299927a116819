package config

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/millrace-io/millrace/internal/textfile"
)

// read applies the lines of a file. Later lines override earlier ones.
func (r *redisConf) read(path, text string) error {
	r.open = append(r.open, path)
	defer func() { r.open = r.open[:len(r.open)-1] }()
	number := 0
	for line := range strings.Lines(text) {
		number++
		words, err := splitWords(line)
		if err == nil && len(words) > 0 {
			err = r.applyLine(lower(words[0]), words[1:])
		}
		var inside *Error
		if errors.As(err, &inside) {
			return err // already identifies the line in the included file
		}
		if err != nil {
			return &Error{Origin: fmt.Sprintf("%s: line %d", path, number), Reason: oneLine(err)}
		}
	}
	return nil
}

// include reads other files as if their lines replaced the "include" line. As in Redis, a path may contain wildcards, and then need
// not match any file. A relative path is resolved against an earlier "dir" line. An unreadable file fails startup, because it might
// contain a password.
func (r *redisConf) include(words []string) error {
	if len(words) != 1 {
		return errors.New("include: requires exactly one path or glob pattern")
	}
	path := words[0]
	if dir := r.values["dir"]; dir != nil && !filepath.IsAbs(path) {
		path = filepath.Join(dir.Value, path)
	}
	paths := []string{path}
	if strings.ContainsAny(path, "*?[") {
		var err error
		if paths, err = filepath.Glob(path); err != nil {
			return fmt.Errorf("include: %q: %w", words[0], err)
		}
		paths = slices.DeleteFunc(paths, func(found string) bool { return !isIncluded(path, found) })
	}
	for _, path := range paths {
		if slices.Contains(r.open, path) {
			return fmt.Errorf("include: %s includes itself", path)
		}
		text, err := textfile.Read(path)
		if err != nil {
			return fmt.Errorf("include: %w", err)
		}
		if err := r.read(path, string(text)); err != nil {
			return err
		}
	}
	return nil
}

// isIncluded reports whether include reads a file that matches pattern. It skips directories. It also skips hidden files, such as
// those left by editors, unless the pattern asks for them.
func isIncluded(pattern, path string) bool {
	hidden := func(path string) bool { return strings.HasPrefix(filepath.Base(path), ".") }
	info, err := os.Stat(path)
	return (err != nil || !info.IsDir()) && (!hidden(path) || hidden(pattern))
}
