package config_test

import (
	"strings"
	"testing"

	"github.com/millrace-io/millrace/internal/testing/must"
	"github.com/millrace-io/millrace/server/config"
)

// shown formats a setting's value, its source and the value that it overrides, as `config show` reports them.
func shown(t *testing.T, l *config.Live, name string) string {
	t.Helper()
	for _, s := range l.Show() {
		if s.Setting != name {
			continue
		}
		text := s.Value + " (" + s.From + ")"
		if s.InsteadOf != nil {
			text += " instead of " + s.InsteadOf.Value + " (" + s.InsteadOf.From + ")"
		}
		return text
	}
	t.Fatalf("no setting %s", name)
	return ""
}

func TestShowSaysWhereAValueComesFrom(t *testing.T) {
	t.Setenv("MILLRACE_TIMEOUT", "2m")
	t.Setenv("MILLRACE_DATABASES", "7")
	l := live(t, writeFile(t, "maxclients: 3\ntimeout: 120s\ndatabases: 3\nmaxmemory: 2g\nslowlog-max-len: 128\nrequirepass: \"geheim\"\n"))
	must.OK(t, l.Set(pairs("maxmemory=4gb slowlog-max-len=128")))
	l.Adopt(func(c *config.Config) { c.MaxClients = 2; c.Partitions = 5; c.StreamNodeMaxEntries = 50 })
	for name, want := range map[string]string{
		"fsync":                   "always (default)",
		"timeout":                 "120s (MILLRACE_TIMEOUT)", // the file has the same value
		"databases":               "7 (MILLRACE_DATABASES) instead of 3 (millrace.yaml)",
		"maxmemory":               "4gb (CONFIG SET, this start) instead of 2g (millrace.yaml)",
		"maxclients":              "2 (limit of the system) instead of 3 (millrace.yaml)",
		"stream-node-max-entries": "50 (data folder) instead of 100 (default)",
		"partitions":              "5 (data folder) instead of 1 (default)",
		"slowlog-max-len":         "128 (millrace.yaml)", // set to the same value
		"requirepass":             "(secret) (millrace.yaml) instead of  (default)",
	} {
		if got := shown(t, l, name); got != want {
			t.Errorf("%s: %s, want %s", name, got, want)
		}
	}
	if c := load(t, "--maxclients", "8"); shown(t, config.NewLive(c), "maxclients") != "8 (--maxclients) instead of 10000 (default)" {
		t.Error(shown(t, config.NewLive(c), "maxclients"))
	}
}

func TestShowHasNoSecrets(t *testing.T) {
	l := live(t, writeFile(t, "requirepass: \"geheim\"\ncluster-secret: \"geheim\"\n"))
	must.OK(t, l.Set(pairs("requirepass=geheim2")))
	for _, s := range l.Show() {
		if strings.Contains(s.Value, "geheim") || s.InsteadOf != nil && strings.Contains(s.InsteadOf.Value, "geheim") {
			t.Errorf("%+v %+v", s, s.InsteadOf)
		}
	}
}
