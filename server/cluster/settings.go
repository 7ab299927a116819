package cluster

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"maps"
	"path/filepath"
	"slices"
	"strings"
	"unicode/utf8"

	"github.com/millrace-io/millrace/replication"
	"github.com/millrace-io/millrace/server/cluster/meta"
	"github.com/millrace-io/millrace/storage/vfs"
)

const (
	// SettingsFile holds the settings of a standalone node.
	SettingsFile   = "settings.json"
	settingsFormat = 1
	// configPrefix is the key prefix of configuration settings in the meta group, as in config-backup-to.
	configPrefix = "config-"
)

// Settings returns the cluster-wide configuration settings by name. The caller owns the map.
func Settings(s *meta.State) map[string]string {
	found := map[string]string{}
	for _, key := range s.Settings() {
		if name, ok := strings.CutPrefix(key, configPrefix); ok {
			found[name], _ = s.Setting(key)
		}
	}
	return found
}

// Changed returns settings with the given values added or replaced, and without those in gone.
func Changed(settings, values map[string]string, gone []string) map[string]string {
	next := maps.Clone(settings)
	maps.Copy(next, values)
	for _, name := range gone {
		delete(next, name)
	}
	return next
}

// ChangeSettings sets cluster-wide settings, and removes those in gone. After a partial failure it rolls back on a best-effort basis.
// An unchanged setting needs neither a log entry nor a quorum.
func (m *Meta) ChangeSettings(ctx context.Context, values map[string]string, gone []string) error {
	before := Settings(m.State())
	after := Changed(before, values, gone)
	names := slices.Sorted(maps.Keys(values))
	names = append(names, gone...)
	for i, name := range names {
		if err := m.changeSetting(ctx, name, before, after); err != nil {
			back, done := context.WithTimeout(context.WithoutCancel(ctx), proposeWithin)
			defer done()
			for _, name := range names[:i] {
				err = errors.Join(err, m.changeSetting(back, name, after, before))
			}
			return err
		}
	}
	return nil
}

func (m *Meta) changeSetting(ctx context.Context, name string, from, to map[string]string) error {
	old, had := from[name]
	value, has := to[name]
	switch {
	case old == value && had == has:
		return nil
	case has:
		return m.Set(ctx, configPrefix+name, value)
	}
	return m.Unset(ctx, configPrefix+name)
}

// ErrSettings is returned by LoadSettings for a corrupt file.
var ErrSettings = errors.New("is unreadable: delete the file, which discards the settings saved by CONFIG SET; " +
	"the node then uses its flags, environment variables and configuration file")

// settingsJSON is what settings.json holds.
type settingsJSON struct {
	Format   int               `json:"format"`
	Settings map[string]string `json:"settings"`
	Bytes    map[string][]byte `json:"bytes,omitempty"` // values that are not UTF-8, in base64
	Checksum string            `json:"checksum,omitempty"`
}

// sum returns the checksum of all other fields.
func (j settingsJSON) sum() string {
	j.Checksum = ""
	return checksum(j)
}

// LoadSettings reads settings.json from a data directory. It returns nil if the file does not exist.
func LoadSettings(fsys vfs.FS, dir string) (map[string]string, error) {
	path := filepath.Join(dir, SettingsFile)
	b, err := readWhole(fsys, dir, SettingsFile)
	if errors.Is(err, fs.ErrPermission) {
		return nil, fmt.Errorf("%w: make it readable for the user that runs Millrace", err)
	}
	if err != nil || b == nil {
		return nil, err
	}
	var j settingsJSON
	if err := json.Unmarshal(b, &j); err != nil {
		return nil, fmt.Errorf("%s %w: %w", path, ErrSettings, err)
	}
	switch {
	case j.Format > settingsFormat:
		return nil, fmt.Errorf("%s has format %d, but this version supports only up to %d: start the newer version that wrote it",
			path, j.Format, settingsFormat)
	case j.Format != settingsFormat || j.Checksum != j.sum():
		return nil, fmt.Errorf("%s %w: checksum mismatch", path, ErrSettings)
	}
	found := map[string]string{}
	maps.Copy(found, j.Settings)
	for name, value := range j.Bytes {
		found[name] = string(value)
	}
	return found, nil
}

// SaveSettings atomically replaces settings.json in a data directory, or removes it if settings is empty. The change is durable on
// return.
func SaveSettings(fsys vfs.FS, dir string, settings map[string]string) error {
	if len(settings) == 0 {
		err := fsys.Remove(filepath.Join(dir, SettingsFile))
		if errors.Is(err, fs.ErrNotExist) {
			return nil
		}
		return errors.Join(err, fsys.SyncDir(dir))
	}
	j := settingsJSON{Format: settingsFormat, Settings: map[string]string{}}
	for name, value := range settings {
		if utf8.ValidString(value) {
			j.Settings[name] = value
			continue
		}
		if j.Bytes == nil {
			j.Bytes = map[string][]byte{}
		}
		j.Bytes[name] = []byte(value)
	}
	j.Checksum = j.sum()
	return saveWhole(fsys, dir, SettingsFile, j)
}

// RecoverState rebuilds the meta group's state from its snapshots and log, without modifying them.
func RecoverState(ctx context.Context, from replication.Stores, knows uint32, logger *slog.Logger) (*meta.State, error) {
	m := newMachine(func(*meta.State) {})
	_, err := replication.Recover(ctx, m, replication.Options{ID: replication.Meta, Knows: knows, Logger: logger}, from)
	return m.state, err
}
