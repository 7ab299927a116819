package cluster_test

import (
	"errors"
	"maps"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"pgregory.net/rapid"

	"github.com/millrace-io/millrace/server/cluster"
	"github.com/millrace-io/millrace/storage/vfs"
)

func TestSettingsComeBack(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		m := vfs.NewMem()
		if err := errors.Join(m.MkdirAll(dir, 0o755), m.SyncDir("/")); err != nil {
			t.Fatal(err)
		}
		for range 3 { // each time over the previous file
			want := rapid.MapOf(rapid.StringMatching("[a-z-]+"), rapid.OneOf(rapid.String(), rapid.Map(rapid.SliceOf(rapid.Byte()), func(b []byte) string { return string(b) }))).Draw(t, "settings")
			if err := cluster.SaveSettings(m, dir, want); err != nil {
				t.Fatal(err)
			}
			got, err := cluster.LoadSettings(m.CrashKeepNothing(), dir)
			if err != nil || !maps.Equal(got, want) {
				t.Fatalf("%q, %v, want %q", got, err, want)
			}
		}
	})
}

func TestSettingsOfVersion1(t *testing.T) {
	const file = "testdata/settings-v1.golden"
	m := newDataDir(t)
	want := map[string]string{"backup-to": "s3://b/<m>", "group-may-lag": "60s caf\xe9=24h"}
	if err := cluster.SaveSettings(m, dir, want); err != nil {
		t.Fatal(err)
	}
	got := readFile(t, m, cluster.SettingsFile)
	if *update {
		if err := os.WriteFile(file, got, 0o644); err != nil {
			t.Fatal(err)
		}
	}
	if want, err := os.ReadFile(file); err != nil || string(want) != string(got) {
		t.Errorf("%v: %s, want %s", err, got, want)
	}
}

func TestSettingsDamaged(t *testing.T) {
	m := newDataDir(t)
	if err := cluster.SaveSettings(m, dir, map[string]string{"backup-to": "/mnt/b"}); err != nil {
		t.Fatal(err)
	}
	whole := string(readFile(t, m, cluster.SettingsFile))
	for name, text := range map[string]string{
		"empty": "", "cut": whole[:len(whole)/2], "changed": strings.Replace(whole, "/mnt/b", "/mnt/c", 1),
		"newer": strings.Replace(whole, `"format": 1`, `"format": 2`, 1),
	} {
		t.Run(name, func(t *testing.T) {
			f, err := m.OpenFile(filepath.Join(dir, cluster.SettingsFile), os.O_RDWR|os.O_TRUNC, 0)
			if err != nil {
				t.Fatal(err)
			}
			defer f.Close()
			if _, err := f.WriteAt([]byte(text), 0); err != nil {
				t.Fatal(err)
			}
			_, err = cluster.LoadSettings(m, dir)
			if name == "newer" {
				if err == nil || errors.Is(err, cluster.ErrSettings) || !strings.Contains(err.Error(), "start the newer version") {
					t.Errorf("%v: the file is sound, and must not be removed", err)
				}
			} else if !errors.Is(err, cluster.ErrSettings) {
				t.Error(err)
			}
		})
	}
}
