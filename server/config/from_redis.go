package config

import (
	"fmt"
	"strings"

	"go.yaml.in/yaml/v3"

	"github.com/millrace-io/millrace/internal/textfile"
)

// FromRedisConf converts a redis.conf to an equivalent YAML file. Comments in the result list the parameters that have no effect, and
// those that only a redis.conf can express. For a sentinel.conf, it returns the settings that replace the Sentinel.
func FromRedisConf(path string) (string, error) {
	body, err := textfile.Read(path)
	if err != nil {
		return "", err
	}
	if !isRedisConf(body) {
		return "", fmt.Errorf("%s is not a redis.conf: its first line is not a name and a value separated by a space", path)
	}
	r, err := readRedisConf(path, body)
	if err != nil {
		return "", err
	}
	origin := strings.Join(strings.Fields(path), " ")
	if len(r.sentinel.masters) > 0 {
		return r.sentinelYAML(origin)
	}
	var b strings.Builder
	fmt.Fprintf(&b, "# Converted from %s. Millrace also accepts that file unchanged: millrace redis-server FILE\n", origin)
	for i := range settings {
		value := r.values[settings[i].Name]
		if value == nil {
			continue
		}
		line, err := yaml.Marshal(map[string]*yaml.Node{settings[i].Name: value})
		if err != nil {
			return "", fmt.Errorf("%s: %s cannot be written as YAML; use the file unchanged with millrace redis-server: %w", origin, settings[i].Name, err)
		}
		b.Write(line)
	}
	for _, note := range []struct {
		lines []string
		about string
	}{
		{r.missing, "These parameters have no effect in Millrace. Check that you do not depend on them:"},
		{r.differences(), "Differences from Redis:"},
		{r.withheld, "rename-command disables these commands. It works only in a redis.conf; with YAML, deny them with ACL rules:"},
		{strings.Split(strings.TrimSpace(r.users.String()), "\n"), "The initial users of a new node. Put these lines in a file, and set aclfile to its path:"},
	} {
		if len(note.lines) == 0 || note.lines[0] == "" {
			continue
		}
		b.WriteString("\n# " + note.about + "\n")
		for _, line := range note.lines {
			b.WriteString("#   " + line + "\n")
		}
	}
	return b.String(), nil
}
