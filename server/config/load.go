package config

import (
	"fmt"
	"os"
	"strconv"
	"strings"

	"github.com/spf13/pflag"
	"github.com/spf13/viper"
	"go.yaml.in/yaml/v3"

	"github.com/millrace-io/millrace/internal/redact"
	"github.com/millrace-io/millrace/internal/textfile"
)

// Error reports an unknown setting or an invalid value.
type Error struct {
	Origin string // the source, such as "--fsync", "MILLRACE_FSYNC" or "millrace.yaml: fsync"
	Reason string
}

func (e *Error) Error() string { return e.Origin + ": " + e.Reason }

// Load merges flags, environment, file and defaults, in that order of precedence. FileFlag, or its environment variable, names the
// file. flags may be nil, and need not have a flag for every setting. An unknown name yields an *Error.
func Load(flags *pflag.FlagSet) (*Config, error) {
	l, err := newLoader(flags)
	if err != nil {
		return nil, err
	}
	c, err := l.config()
	if err != nil {
		return nil, err
	}
	return c.checked()
}

// config merges the values of all sources.
func (l *loader) config() (*Config, error) {
	c := Default()
	c.adopt(l.path, l.file)
	for i := range settings {
		if err := l.set(c, &settings[i]); err != nil {
			return nil, err
		}
	}
	return c, nil
}

// adopt copies everything from a file except the values of settings.
func (c *Config) adopt(path string, f fileContent) {
	c.file, c.missing, c.users, c.withheld, c.differences = path, f.missing, f.users, f.withheld, f.differences
}

// checked returns c if its settings are consistent.
func (c *Config) checked() (*Config, error) {
	for _, check := range []func() error{c.checkEnvironment, c.checkAddrs, c.CheckTLS, c.checkCluster, c.checkSentinel, c.CheckArchive} {
		if err := check(); err != nil {
			return nil, err
		}
	}
	return c, nil
}

// loader looks up the values of settings in their sources.
type loader struct {
	flags  *pflag.FlagSet
	path   string // path of the file, or ""
	file   fileContent
	merged *viper.Viper
}

// fileContent is a parsed YAML file or redis.conf.
type fileContent struct {
	values map[string]*yaml.Node // keyed by setting name
	// Only for a redis.conf: parameters without effect, "user" lines, disabled commands, and differences from Redis.
	missing, users, withheld, differences string
}

func newLoader(flags *pflag.FlagSet) (_ *loader, err error) {
	if flags == nil {
		flags = newFlagSet()
	}
	l := &loader{flags: flags, path: os.Getenv(fileVariable)}
	if flags.Changed(FileFlag) {
		l.path = flags.Lookup(FileFlag).Value.String()
	}
	if l.path != "" {
		body, err := textfile.Read(l.path)
		if err != nil {
			return nil, fmt.Errorf("read settings: %w", err)
		}
		if l.file, err = readFile(l.path, body); err != nil {
			return nil, err
		}
	}
	l.merged, err = merge(flags, l.file.values)
	return l, err
}

// readFile reads a YAML file or a redis.conf.
func readFile(path string, body []byte) (c fileContent, err error) {
	if !isRedisConf(body) {
		c.values, err = readYAML(path, body)
		return c, err
	}
	r, err := readRedisConf(path, body)
	if err != nil {
		return c, err
	}
	return r.content(), nil
}

func (r *redisConf) content() fileContent {
	return fileContent{r.values, strings.Join(r.missing, ", "), r.users.String(), strings.Join(r.withheld, " "), strings.Join(r.differences(), "\n")}
}

// set sets s in c from its highest-precedence source.
func (l *loader) set(c *Config, s *Setting) error {
	origin, text, err := l.find(s)
	if err != nil {
		return &Error{Origin: origin, Reason: err.Error()}
	}
	if err := s.parse(c, text); err != nil {
		return &Error{Origin: origin, Reason: s.quote(text) + err.Error()}
	}
	if origin != "" {
		l.recordOrigin(c, s, origin, text)
	}
	return nil
}

// find returns the name of the highest-precedence source that sets s, and its value. origin is "" for the default.
func (l *loader) find(s *Setting) (origin, text string, err error) {
	switch value := l.merged.Get(s.Name).(type) {
	case defaultText:
		return "", string(value), nil
	case *yaml.Node:
		text, err = s.textOf(value)
		return l.path + ": " + s.Name, text, err
	}
	origin = s.EnvName()
	if l.flags.Changed(s.Name) {
		origin = "--" + s.Name
	}
	return origin, l.merged.GetString(s.Name), nil
}

// quote quotes text for an error message. It returns "" if the text may be a secret.
func (s *Setting) quote(text string) string {
	if isSecret(s.Name) || s.Type == Limits || redact.IsSecret(text) {
		return ""
	}
	return strconv.Quote(text) + " "
}

// oneLine returns the text of err without line breaks, so that an operator can find it with grep.
func oneLine(err error) string {
	return strings.Join(strings.Fields(err.Error()), " ")
}
