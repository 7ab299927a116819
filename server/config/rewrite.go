package config

import (
	"errors"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"go.yaml.in/yaml/v3"

	"github.com/millrace-io/millrace/internal/textfile"
)

var errNoFile = errors.New("ERR The server is running without a config file")

// Rewrite writes the cluster-wide settings, and those that Set has changed since startup, to the node's configuration file. All other
// lines are preserved. At the next startup, flags and variables still override the file. The error is the CONFIG REWRITE reply.
func (l *Live) Rewrite() error {
	l.setMu.Lock()
	defer l.setMu.Unlock()
	c := l.Config()
	if c.file == "" {
		return errNoFile
	}
	body, err := textfile.Read(c.file)
	if err == nil {
		body, err = l.rewritten(body, c)
	}
	if err == nil {
		err = ReplaceFile(c.file, body)
	}
	if err != nil {
		return fmt.Errorf("ERR Rewriting config file: %w", err)
	}
	l.recordWritten(c)
	return nil
}

// recordWritten updates l.files to match the rewritten file. Flags and variables still override the file.
func (l *Live) recordWritten(c *Config) {
	l.mu.Lock()
	defer l.mu.Unlock()
	files, name, found := l.files.clone(), filepath.Base(c.file), maps.Clone(*l.files.origins)
	for s := range l.written {
		s, has := lookup(s), found[s]
		written := origin{s.format(c), name}
		if len(has) > 0 && has[0].from != name && !(c.asRedis && has[0].from == s.EnvName()) {
			found[s.Name] = []origin{has[0], written}
			continue
		}
		found[s.Name] = []origin{written}
		copySettings([]*Setting{s}, c, files)
	}
	files.origins = &found
	l.files = files
}

// rewritten returns body with the changed settings applied.
func (l *Live) rewritten(body []byte, c *Config) ([]byte, error) {
	lines := strings.Split(strings.TrimSuffix(string(body), "\n"), "\n")
	redis := c.asRedis || isRedisConf(body)
	for _, s := range l.changed(c) {
		if redis {
			lines = replaceLine(lines, " ", s.names(), fmt.Sprintf("%s %q", s.Name, findParameter(s.Name).get(c)))
		} else {
			lines = dropListElements(lines, s.Name)
			lines = replaceLine(lines, ":", []string{s.Name}, fmt.Sprintf("%s: %q", s.Name, s.format(c)))
		}
	}
	body = []byte(strings.Join(lines, "\n") + "\n")
	// A YAML value may span several lines, and replacing one of them would corrupt it. So the new file is validated before it replaces
	// the old one.
	content, err := readFile(c.file, body)
	if err != nil {
		return nil, fmt.Errorf("%s would become invalid", c.file)
	}
	for _, s := range l.changed(c) {
		if got := content.values[s.Name]; got == nil || got.Value != s.format(c) {
			return nil, fmt.Errorf("%s would have a wrong value for %s", c.file, s.Name)
		}
	}
	return body, nil
}

// changed returns the settings that the cluster persists, and those that differ from their startup values or did so at an earlier
// Rewrite.
func (l *Live) changed(c *Config) (list []*Setting) {
	for i := range settings {
		s := &settings[i]
		if s.Change == Restart {
			continue
		}
		if _, kept := l.kept[s.Name]; kept || l.written[s.Name] || s.format(c) != s.format(l.start) {
			if l.written == nil {
				l.written = map[string]bool{}
			}
			l.written[s.Name] = true // if it is later reverted, the file must be updated again
			list = append(list, s)
		}
	}
	return list
}

// dropListElements removes the further lines of a setting whose value is a YAML list. It keeps comment lines.
func dropListElements(lines []string, name string) []string {
	values, _ := readYAML("", []byte(strings.Join(lines, "\n"))) // the caller validates the result
	if values[name] == nil || values[name].Kind != yaml.SequenceNode {
		return lines
	}
	var kept []string
	inList := false
	for _, line := range lines {
		switch text := strings.TrimSpace(line); {
		case text == "" || text[0] == '#':
		case !strings.ContainsAny(line[:1], " -]"):
			key, _, _ := strings.Cut(line, ":")
			inList = lower(strings.TrimSpace(key)) == name
		case inList:
			continue
		}
		kept = append(kept, line)
	}
	return kept
}

// replaceLine replaces the last line that sets a setting. It appends line instead if there is no such line, or if a later include
// might override it. names lists the setting's names, and separator is the text that follows a name.
func replaceLine(lines []string, separator string, names []string, line string) []string {
	for i, old := range slices.Backward(lines) {
		key, _, found := strings.Cut(old, separator)
		key = lower(strings.TrimRight(key, " "))
		if found && slices.Contains(names, key) {
			lines[i] = line
			return lines
		}
		if found && key == "include" {
			break
		}
	}
	return append(lines, line)
}

// ReplaceFile atomically replaces the content of the file at path. After a crash, the file has either the old or the new content.
func ReplaceFile(path string, body []byte) error {
	path, err := filepath.EvalSymlinks(path)
	if err != nil {
		return err
	}
	info, err := os.Stat(path)
	if err != nil {
		return err
	}
	f, err := os.CreateTemp(filepath.Dir(path), filepath.Base(path)+".*")
	if err != nil {
		return err
	}
	defer os.Remove(f.Name()) // fails harmlessly after the rename
	_, err = f.Write(body)
	if err = errors.Join(err, f.Chmod(info.Mode().Perm()), f.Sync(), f.Close()); err != nil {
		return err
	}
	if err := os.Rename(f.Name(), path); err != nil {
		return err
	}
	dir, err := os.Open(filepath.Dir(path))
	if err != nil {
		return err
	}
	return errors.Join(dir.Sync(), dir.Close())
}
