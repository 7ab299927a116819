package config_test

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/spf13/pflag"

	"github.com/millrace-io/millrace/internal/testing/must"
	"github.com/millrace-io/millrace/server/config"
)

// flagSet parses args as a command would.
func flagSet(t *testing.T, args ...string) *pflag.FlagSet {
	t.Helper()
	set := pflag.NewFlagSet("", pflag.ContinueOnError)
	for _, group := range config.Flags() {
		set.AddFlagSet(group.Flags)
	}
	must.OK(t, set.Parse(args))
	return set
}

func writeFile(t *testing.T, body string) string {
	t.Helper()
	path := filepath.Join(t.TempDir(), "millrace.yaml")
	must.OK(t, os.WriteFile(path, []byte(body), 0o644))
	return path
}

func load(t *testing.T, args ...string) *config.Config {
	t.Helper()
	c, err := config.Load(flagSet(t, args...))
	must.OK(t, err)
	return c
}

func TestLoadWithoutAnythingGivesTheDefaults(t *testing.T) {
	c := load(t)
	if c.Dir != "./millrace-data" || c.Addr != "127.0.0.1:6379" || c.Fsync != config.FsyncAlways || c.Databases != 16 ||
		!c.ProtectedMode || c.ProtoMaxBulkLen != 512<<20 || c.TCPKeepalive != 5*time.Minute || c.LogSegmentBytes != 64<<20 ||
		c.ClientOutputBufferLimit.PubSub != (config.BufferLimit{Hard: 32 << 20, Soft: 8 << 20, Seconds: 60}) {
		t.Errorf("defaults: %+v", c)
	}
	if c, err := config.Load(nil); err != nil || c.Dir != "./millrace-data" {
		t.Errorf("without flags: %+v, %v", c, err)
	}
}

func TestFlagBeatsEnvironmentBeatsFileBeatsDefault(t *testing.T) {
	file := writeFile(t, "maxclients: 3\ntimeout: 3m\ndatabases: 3\n")
	t.Setenv("MILLRACE_MAXCLIENTS", "2")
	t.Setenv("MILLRACE_TIMEOUT", "2m")
	c := load(t, "--config", file, "--maxclients", "1")
	if c.MaxClients != 1 || c.Timeout != 2*time.Minute || c.Databases != 3 || c.StreamNodeMaxEntries != 100 {
		t.Errorf("flag 1, environment 2m, file 3, default 100, got %d, %s, %d, %d",
			c.MaxClients, c.Timeout, c.Databases, c.StreamNodeMaxEntries)
	}
}

// Values are preserved verbatim in every source.
func TestMergingLeavesTextAsItIs(t *testing.T) {
	const lags = "60s Orders.EU=24h maxclients=1h a.b.c=5s"
	yaml := "group-may-lag: \"" + lags + "\"\n"
	if c := load(t, "--config", writeFile(t, yaml)); c.GroupMayLag != lags {
		t.Errorf("in a file: %q", c.GroupMayLag)
	}
	if c := load(t, "--config", writeFile(t, "port 7000\ngroup-may-lag \""+lags+"\"\n")); c.GroupMayLag != lags {
		t.Errorf("in a redis.conf: %q", c.GroupMayLag)
	}
	if c := load(t, "--group-may-lag", lags); c.GroupMayLag != lags {
		t.Errorf("in a flag: %q", c.GroupMayLag)
	}
	t.Setenv("MILLRACE_GROUP_MAY_LAG", lags)
	if c := load(t); c.GroupMayLag != lags {
		t.Errorf("in a variable: %q", c.GroupMayLag)
	}
}

// A program that embeds the server may declare its own flags, with types.
func TestTypedFlagsSetSettings(t *testing.T) {
	set := pflag.NewFlagSet("", pflag.ContinueOnError)
	set.Int("maxclients", 1, "")
	set.Int("databases", 1, "")
	set.Bool("protected-mode", true, "")
	must.OK(t, set.Parse([]string{"--maxclients=7", "--protected-mode=false"}))
	if c, err := config.Load(set); err != nil || c.MaxClients != 7 || c.ProtectedMode || c.Databases != 16 {
		t.Errorf("%+v, %v", c, err)
	}
}

func TestFileIsNamedByTheEnvironment(t *testing.T) {
	t.Setenv("MILLRACE_CONFIG", writeFile(t, "databases: 3\n"))
	if c := load(t); c.Databases != 3 {
		t.Errorf("databases = %d, want 3", c.Databases)
	}
}

func TestEmptyVariableIsAValue(t *testing.T) {
	t.Setenv("MILLRACE_REQUIREPASS", "")
	c := load(t, "--config", writeFile(t, `requirepass: "secret"`))
	if c.RequirePass != "" {
		t.Errorf("the file's password beats an empty variable")
	}
}

// Kubernetes sets these variables in a namespace with the services millrace and millrace-orders.
func TestServiceLinksOfKubernetesAreNotSettings(t *testing.T) {
	for name, value := range map[string]string{
		"MILLRACE_PORT": "tcp://10.0.0.1:6379", "MILLRACE_SERVICE_HOST": "10.0.0.1", "MILLRACE_SERVICE_PORT": "6379",
		"MILLRACE_SERVICE_PORT_REDIS": "6379", "MILLRACE_PORT_6379_TCP_ADDR": "10.0.0.1", "MILLRACE_PORT_6379_TCP": "tcp://10.0.0.1:6379",
		"MILLRACE_ORDERS_PORT": "tcp://10.0.0.1:6379", "MILLRACE_ORDERS_SERVICE_HOST": "10.0.0.1", "MILLRACE_ORDERS_SERVICE_PORT": "6379",
		"MILLRACE_ORDERS_SERVICE_PORT_REDIS": "6379", "MILLRACE_ORDERS_PORT_6379_TCP_PROTO": "tcp", "MILLRACE_ORDERS_PORT_6379_TCP": "tcp://10.0.0.1:6379",
	} {
		t.Setenv(name, value)
	}
	load(t)
}

func TestVariablesOfOtherProgramsAreIgnored(t *testing.T) {
	for name := range strings.FieldsSeq("URL VERSION HOST USER USERNAME DB STREAM GROUP QUEUE TOPIC IMAGE TAG HOME HTTP_URL API_URL TOKEN PASSWORD") {
		t.Setenv("MILLRACE_"+name, "same")
	}
	t.Setenv("MILLRACE_PORT", "7001")
	load(t, "--requirepass", "same", "--addr", "127.0.0.1:7001")
}

func TestFileForms(t *testing.T) {
	c := load(t, "--config", writeFile(t, `
protected-mode: false
fsync: no
tcp-keepalive: 60
client-output-buffer-limit: [normal, 1mb, 1kb, 5]
requirepass: "0123"
Maxclients: 7
notify-keyspace-events: xnE
`))
	if c.NotifyKeyspaceEvents != "xnE" {
		t.Errorf("notify-keyspace-events is %q", c.NotifyKeyspaceEvents)
	}
	if c.ProtectedMode || c.Fsync != config.FsyncNo || c.TCPKeepalive != time.Minute || c.RequirePass != "0123" || c.MaxClients != 7 ||
		c.ClientOutputBufferLimit.Normal != (config.BufferLimit{Hard: 1 << 20, Soft: 1 << 10, Seconds: 5}) ||
		c.ClientOutputBufferLimit.PubSub.Hard != 32<<20 {
		t.Errorf("%+v", c)
	}
}

func TestLoadRefuses(t *testing.T) {
	tests := []struct {
		name, file, variable, value string
		args                        []string
		want                        string
	}{
		{name: "unknown variable", variable: "MILLRACE_FSYNK", value: "no", want: "MILLRACE_FSYNK: unknown setting: did you mean fsync?"},
		{name: "variable for another port", variable: "MILLRACE_HTTP_PORT", value: "8379", want: "MILLRACE_HTTP_PORT: unknown setting"},
		{name: "ignored password", variable: "MILLRACE_PASSWORD", value: "x", want: "MILLRACE_PASSWORD: unknown setting: this password would be ignored"},
		{name: "ignored password file", variable: "MILLRACE_REQUIREPASS_FILE", value: "x", want: "MILLRACE_REQUIREPASS_FILE: unknown setting"},
		{name: "shortened variable", variable: "MILLRACE_TLS_CERT", value: "x", want: "MILLRACE_TLS_CERT: unknown setting"},
		{name: "variable for the directory", variable: "MILLRACE_DATA_DIR", value: "x", want: "MILLRACE_DATA_DIR: unknown setting: use dir"},
		{name: "variable for the port", variable: "MILLRACE_PORT", value: "6380", want: "MILLRACE_PORT: unknown setting"},
		{name: "variable that Redis has", variable: "MILLRACE_APPENDFSYNC", value: "no", want: "MILLRACE_APPENDFSYNC: unknown setting: use fsync instead"},
		{name: "key that Redis has", file: "port: 6380", want: "millrace.yaml: port: unknown setting: use addr instead, as host:port"},
		{name: "line of a redis.conf", file: "port 6380\nfsynk no", want: "millrace.yaml: line 2: fsynk: unknown setting: did you mean fsync?"},
		{name: "value in a redis.conf", file: "timeout 5x", want: "millrace.yaml: line 1: timeout: argument couldn't be parsed into an integer"},
		{name: "port in a redis.conf", file: "port x", want: `millrace.yaml: line 1: "127.0.0.1:x" must end in a port`},
		{name: "no port in a redis.conf", file: "port 0", want: "addr: is required unless tls-addr is set"},
		{name: "TLS without a certificate", file: "tls-addr: ':0'", want: "tls-cert-file: is required with tls-addr"},
		{name: "TLS without a key", file: "tls-addr: ':0'\ntls-cert-file: x", want: "tls-key-file: is required with tls-cert-file"},
		{name: "TLS without authorities", file: "tls-addr: ':0'\ntls-cert-file: x\ntls-key-file: x", want: "tls-ca-cert-file: is required to verify client certificates: set it, or set tls-auth-clients to no"},
		{name: "old TLS", file: "tls-protocols: TLSv1.1 TLSv1.2", want: "must be TLSv1.2, TLSv1.3 or both"},
		{name: "quotes in a redis.conf", file: `requirepass "x`, want: "millrace.yaml: line 1: has an unterminated quote"},
		{name: "unknown key", file: "fsynk: no", want: "millrace.yaml: fsynk: unknown setting: did you mean fsync? (\"millrace config sample\" lists them all)"},
		{name: "nested key", file: "fsync:\n  mode: no", want: "millrace.yaml: fsync: must be a single value"},
		{name: "key without a value", file: "fsync:", want: "millrace.yaml: fsync: has no value"},
		{name: "no YAML", file: "fsync: [", want: "millrace.yaml: yaml: "},
		{name: "no settings", file: "- fsync", want: "millrace.yaml: line 1: expected a mapping of settings, such as \"fsync: always\""},
		{name: "key twice", file: "fsync: no\nfsync: always", want: "millrace.yaml: fsync: is set twice, in lines 1 and 2"},
		{name: "key twice in other letters", file: "MaxClients: 5\n\nMAXCLIENTS: 6", want: "millrace.yaml: maxclients: is set twice, in lines 1 and 3"},
		{name: "second document", file: "fsync: no\n---\nmaxclients: 5", want: "millrace.yaml: has a second YAML document in line 2"},
		{name: "number with a zero in front", file: "maxclients: 0500", want: "millrace.yaml: maxclients: YAML parses 0500 as 320: remove the leading zero"},
		{name: "number with a zero in front that is not octal", file: "maxclients: 0800", want: "millrace.yaml: maxclients: YAML parses 0800 as 800: remove"},
		{name: "number for a text", file: "requirepass: 0123", want: "millrace.yaml: requirepass: must be quoted"},
		{name: "list for a word", file: "fsync: [no]", want: "millrace.yaml: fsync: must be a single value"},
		{name: "missing file", args: []string{"--config", "nosuch.yaml"}, want: "read settings: open nosuch.yaml: no such file"},
		{name: "word of a flag", args: []string{"--fsync", "sometimes"}, want: `--fsync: "sometimes" must be one of always, everysec, no`},
		{name: "word of a variable", variable: "MILLRACE_FSYNC", value: "x", want: `MILLRACE_FSYNC: "x" must be one of always, everysec, no`},
		{name: "word of a file", file: "fsync: x", want: `millrace.yaml: fsync: "x" must be one of always, everysec, no`},
		{name: "yes or no", args: []string{"--protected-mode", "maybe"}, want: `--protected-mode: "maybe" must be yes or no`},
		{name: "number", args: []string{"--maxclients", "many"}, want: `--maxclients: "many" must be a whole number`},
		{name: "number too small", args: []string{"--maxclients", "0"}, want: `--maxclients: "0" must be at least 1`},
		{name: "number too large", args: []string{"--databases", "10001"}, want: `--databases: "10001" must be at most 10000`},
		{name: "size", args: []string{"--proto-max-bulk-len", "1xb"}, want: `--proto-max-bulk-len: "1xb" must be a size`},
		{name: "size too small", args: []string{"--proto-max-bulk-len", "1kb"}, want: `--proto-max-bulk-len: "1kb" must be at least 1mb`},
		{name: "size beyond 64 bits", args: []string{"--proto-max-bulk-len", "9999999tb"}, want: `is too large`},
		{name: "ambiguous number", file: "maxclients: 10.000", want: "10.000 is ambiguous: write the number as 10000 or as 10"},
		{name: "ambiguous size", file: "maxmemory: 1.024mb", want: "is ambiguous: write the number as 1024 or as 1.0240"},
		{name: "fraction of a byte", file: "maxmemory: 1.5", want: "must be a size"},
		{name: "size that rounds to no limit", file: "maxmemory: 0.0001k", want: "must be a size"},
		{name: "part of a time without a unit", file: "timeout: 1h30", want: "must be a duration"},
		{name: "mapping in a list", file: "http-hosts: [a, b: c]", want: "element 2: must be a single value"},
		{name: "comment after a password", file: "requirepass x # old", want: "a comment must be on its own line"},
		{name: "negative size", args: []string{"--stream-node-max-bytes", "-1"}, want: `must be a size`},
		{name: "time", args: []string{"--timeout", "5y"}, want: `--timeout: "5y" must be a duration`},
		{name: "time with a fraction", args: []string{"--timeout", "1500ms"}, want: `--timeout: "1500ms" must be a whole number of seconds`},
		{name: "time too long", args: []string{"--timeout", "600000h"}, want: `--timeout: "600000h" must be at most 2147483647s`},
		{name: "address without a port", args: []string{"--addr", "localhost"}, want: `--addr: "localhost" must be host:port`},
		{name: "address with a wrong port", args: []string{"--addr", ":65536"}, want: `must end in a port`},
		{name: "no directory", args: []string{"--dir", ""}, want: `--dir: "" must not be empty`},
		{name: "version", args: []string{"--redis-version", "7.4"}, want: `must be a three-part version`},
		{name: "event class", args: []string{"--notify-keyspace-events", "KEy"}, want: "Invalid event class character. Use 'Ag$lshzxeKEtmdn'."},
		{name: "class of limits", args: []string{"--client-output-buffer-limit", "foo 0 0 0"}, want: "Invalid client class"},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			args := tt.args
			if tt.file != "" {
				args = append(args, "--config", writeFile(t, tt.file))
			}
			if tt.variable != "" {
				t.Setenv(tt.variable, tt.value)
			}
			_, err := config.Load(flagSet(t, args...))
			if err == nil || !strings.Contains(err.Error(), tt.want) || strings.Contains(err.Error(), "\n") {
				t.Errorf("error %v, want one line with %q", err, tt.want)
			}
		})
	}
}

func TestUnits(t *testing.T) {
	tests := []struct {
		text string
		want int64
	}{
		{"1048576", 1 << 20}, {"1048576b", 1 << 20}, {"2000k", 2000e3}, {"2048kb", 2 << 20}, {"2m", 2e6}, {"2MB", 2 << 20},
		{"2g", 2e9}, {"2Gb", 2 << 30}, {"2t", 2e12}, {"2tb", 2 << 40},
		{"1.5gb", 3 << 29}, {"512Mi", 512 << 20}, {"2 GiB", 2 << 30}, {"1.1mb", 1153433}, {"010mb", 10 << 20},
	}
	for _, tt := range tests {
		if c := load(t, "--proto-max-bulk-len", tt.text); c.ProtoMaxBulkLen != tt.want {
			t.Errorf("%s = %d bytes, want %d", tt.text, c.ProtoMaxBulkLen, tt.want)
		}
	}
	for text, want := range map[string]time.Duration{
		"5": 5 * time.Second, "5s": 5 * time.Second, "5000ms": 5 * time.Second, "5m": 5 * time.Minute, "5h": 5 * time.Hour, "0": 0,
		"1d": 24 * time.Hour, "1w": 168 * time.Hour, "1.5h": 90 * time.Minute, "1h30m": 90 * time.Minute, "5 min": 5 * time.Minute,
	} {
		if c := load(t, "--timeout", text); c.Timeout != want {
			t.Errorf("%s = %s, want %s", text, c.Timeout, want)
		}
	}
}

func TestPasswordIsNotInTheError(t *testing.T) {
	_, err := config.Load(flagSet(t, "--config", writeFile(t, "requirepass: 12345")))
	if err == nil || strings.Contains(err.Error(), "12345") {
		t.Errorf("error %v", err)
	}
}

// The sample file yields the defaults, both as is and when uncommented.
func TestSampleIsTheDefaults(t *testing.T) {
	var active strings.Builder
	for line := range strings.Lines(config.Sample()) {
		if strings.HasPrefix(line, "#") && !strings.HasPrefix(line, "# ") && !strings.HasPrefix(line, "###") {
			line = line[1:]
		}
		active.WriteString(line)
	}
	for name, body := range map[string]string{"as it is": config.Sample(), "all active": active.String()} {
		c := load(t, "--config", writeFile(t, body))
		want := config.NewLive(config.Default()).Match("*")
		for i, pair := range config.NewLive(c).Match("*") {
			if pair != want[i] {
				t.Errorf("%s: %v, want %v", name, pair, want[i])
			}
		}
	}
	for _, s := range config.Settings() {
		if !strings.Contains(active.String(), "\n"+s.Name+": ") {
			t.Errorf("sample does not hold %s", s.Name)
		}
	}
}

func TestYAMLListsAreReadAndRewritten(t *testing.T) {
	for _, list := range []string{"[a, b]", "\n  - a\n  # comment\n  - b", "\n- a\n- b", "[\n  a,\n  b\n]"} {
		file := writeFile(t, "http-hosts: "+list+"\nlatency-tracking-info-percentiles:\n- 50\n- 99.999\n")
		c := load(t, "--config", file)
		if c.HTTPHosts != "a,b" {
			t.Errorf("%q is read as %q", list, c.HTTPHosts)
		}
		live := config.NewLive(c)
		must.OK(t, live.Set([][2]string{{"http-hosts", "c"}}))
		must.OK(t, live.Rewrite())
		c = load(t, "--config", file)
		if other := config.NewLive(c).Match("*-percentiles"); c.HTTPHosts != "c" || other[0][1] != "50 99.999" {
			t.Errorf("%q is rewritten as %q, with %q", list, c.HTTPHosts, other)
		}
	}
}

func TestClusterWideValuesKeepTheUnitsOfOlderReleases(t *testing.T) {
	c := load(t, "--stream-memory", "1.5Gi", "--group-may-lag", "60s 1d=1d b=1.5h")
	if c.StreamMemory != "1536mb" || c.GroupMayLag != "60s 1d=24h b=90m" {
		t.Errorf("%q, %q", c.StreamMemory, c.GroupMayLag)
	}
}

func TestPasswordIsNotTakenForAYAMLTag(t *testing.T) {
	file := filepath.Join(t.TempDir(), "millrace.yaml")
	t.Setenv("MILLRACE_CONFIG", file)
	for _, password := range []string{"!abc", "!abc def", "!!abc", "!"} {
		must.OK(t, os.WriteFile(file, []byte("requirepass: "+password), 0o600))
		if c, err := config.Load(pflag.NewFlagSet("", pflag.ContinueOnError)); err == nil {
			t.Errorf("%s is read as %q", password, c.RequirePass)
		}
	}
}
