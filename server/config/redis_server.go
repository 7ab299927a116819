package config

import (
	"errors"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/millrace-io/millrace/internal/textfile"
)

// LoadRedisServer builds a Config from redis-server arguments: an optional redis.conf, followed by flags that act as further lines of
// that file. Both override the environment, which Redis would ignore. Invalid input yields an *Error.
func LoadRedisServer(args []string) (*Config, error) {
	c, err := loadEnvironment()
	if err != nil {
		return nil, err
	}
	c.asRedis = true
	r, path := newRedisConf(c.clone()), ""
	if len(args) > 0 && !strings.HasPrefix(args[0], "-") {
		path, args = args[0], args[1:]
		body, err := textfile.Read(path)
		if err != nil {
			return nil, fmt.Errorf("read settings: %w", err)
		}
		if err := r.read(path, string(body)); err != nil {
			return nil, err
		}
	}
	inFile := maps.Clone(r.values)
	flagOf, err := r.applyFlags(args)
	if err != nil {
		return nil, err
	}
	r.end()
	c.adopt(path, r.content())
	if (*c.origins)["aclfile-load"] == nil {
		c.ACLFileLoad = ACLFileAlways // as in Redis, a user removed from the file must be gone after a restart
	}
	for name := range r.values {
		s := lookup(name)
		copySettings([]*Setting{s}, r.c, c)
		if value := inFile[name]; value != nil {
			c.origins.putFirst(name, origin{value.Value, filepath.Base(path)})
		}
		if flag := flagOf[name]; flag != "" {
			c.origins.putFirst(name, origin{s.format(c), flag})
		}
	}
	r.resolvePaths(c)
	c.localHTTP = !c.hasPassword()
	return c.checked()
}

// hasPassword reports whether the configuration gives the default user a password, or disables it.
func (c *Config) hasPassword() bool {
	users := c.users
	if c.ACLFile != "" {
		text, _ := textfile.Read(c.ACLFile) // the node reports the error when it loads the users
		users = string(text)
	}
	for line := range strings.Lines(users) {
		words := strings.Fields(line)
		if len(words) < 2 || words[0] != "user" || words[1] != "default" {
			continue
		}
		if rules := strings.Fields(lower(line)); !slices.Contains(rules, "on") || !slices.Contains(rules, "nopass") {
			return true
		}
	}
	return c.RequirePass != ""
}

// loadEnvironment loads the settings from environment variables only.
func loadEnvironment() (*Config, error) {
	if os.Getenv(fileVariable) != "" {
		return nil, &Error{Origin: fileVariable, Reason: "cannot be used with redis-server: pass the redis.conf as the first argument instead"}
	}
	l, err := newLoader(nil)
	if err != nil {
		return nil, err
	}
	return l.config()
}

func (o origins) putFirst(name string, first origin) { o[name] = append([]origin{first}, o[name]...) }

// resolvePaths resolves relative paths against "dir", which Redis makes its working directory.
func (r *redisConf) resolvePaths(c *Config) {
	if r.values["dir"] == nil {
		return
	}
	for _, name := range []string{"aclfile", "unixsocket", "tls-cert-file", "tls-key-file", "tls-ca-cert-file"} {
		if path := lookup(name).field(c).(*string); r.values[name] != nil && *path != "" && !filepath.IsAbs(*path) {
			*path = filepath.Join(c.Dir, *path)
		}
	}
}

// applyFlags applies the flags, and returns for each setting the last flag that set it. Errors omit values, which may be secret.
func (r *redisConf) applyFlags(args []string) (flagOf map[string]string, err error) {
	flagOf = map[string]string{}
	for len(args) > 0 {
		if !strings.HasPrefix(args[0], "--") {
			return nil, &Error{Origin: "redis-server", Reason: "expects at most one redis.conf (not standard input), followed by flags such as --port 7000"}
		}
		var name string
		var words []string
		name, words, args, err = cutFlag(args)
		before := maps.Clone(r.values)
		if err == nil {
			err = r.applyLine(name, words)
		}
		var inside *Error
		if errors.As(err, &inside) {
			return nil, err // already identifies the line in the included file
		}
		if err != nil {
			return nil, &Error{Origin: "--" + name, Reason: strings.TrimPrefix(oneLine(err), name+": ")}
		}
		for setting, value := range r.values {
			if value != before[setting] {
				flagOf[setting] = "--" + name
			}
		}
	}
	return flagOf, nil
}

// cutFlag returns the first flag with its values, and the remaining arguments. As in Redis, the values may be in the same argument as
// the name, and the first value may begin with "--" if the flag requires a value.
func cutFlag(args []string) (name string, words, rest []string, err error) {
	name, rest = args[0][len("--"):], args[1:]
	if end := strings.IndexAny(name, " \t="); end >= 0 && name[end] == '=' {
		name, words = name[:end], []string{name[end+1:]}
	} else if end >= 0 {
		words, err = splitWords(name)
		name = name[:end]
		if len(words) > 0 {
			words = words[1:]
		}
	}
	name = lower(name)
	needsValue := name != "save" && name != "sentinel"
	for len(rest) > 0 && (!strings.HasPrefix(rest[0], "--") || len(words) == 0 && needsValue) {
		words, rest = append(words, rest[0]), rest[1:]
	}
	// An unset shell variable leaves "--requirepass" without a value. That must not start a node without a password.
	switch p := findParameter(name); {
	case err != nil:
	case len(words) == 0 && needsValue:
		err = errors.New("has no value")
	case len(words) > 1 && p != nil && p.setting != nil && p.setting.Type != Limits && p.setting.Type != Numbers:
		err = errors.New("accepts only one value: quote it if it contains spaces")
	}
	return name, words, rest, err
}
