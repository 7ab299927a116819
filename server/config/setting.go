package config

import (
	"regexp"
	"strings"
)

// Setting is the declaration of one setting. Its flag, variable, YAML key and documentation are derived from it.
type Setting struct {
	Name string
	Type Type
	// Default is the value as it is written in a file.
	Default string
	// Effect describes the setting, in one or more sentences, for docs/reference/settings.md and the sample file. The first sentence
	// is also the flag's help text.
	Effect string
	Group  Group
	Scope  Scope
	Change Change

	Values   []string // allowed values of an Enum
	Min, Max int64    // inclusive bounds of an Int, Size (bytes), Seconds or Millis

	// Share allows a Size to be a percentage of the memory available to the process, such as 75%.
	Share bool

	// OfMaxMemory allows a Size to be a percentage of maxmemory. 5% is stored as -5.
	OfMaxMemory bool

	// File settings name a file. CONFIG SET to the same value counts as a change, since the file's contents may have changed.
	File bool

	// Secret settings are never shown, not even by CONFIG.
	Secret bool

	// Redis lists the setting's aliases in CONFIG.
	Redis []RedisName

	// separator joins the elements of a YAML list. It is empty if the value is not a list.
	separator string

	// unit may follow an Int value.
	unit string

	// portable respells a valid Text value so that older releases can parse it, because cluster-wide
	// values reach their nodes, and outlast a downgrade. It may be nil.
	portable func(value string) string

	check func(value string) error // validates a Text value; nil accepts any
	field func(c *Config) any      // returns a pointer to the setting's field of c
}

// RedisName is an alias of a setting in CONFIG. Values pairs each Redis value with the setting's own, in Redis' order; it is empty if
// they are the same. If several Redis values have the same meaning, CONFIG GET shows the last one.
type RedisName struct {
	Name   string
	Values [][2]string
}

// Type is the type of a setting. It determines the syntax of the value.
type Type uint8

// The types.
const (
	Text    Type = iota
	Enum         // one of Setting.Values
	Bool         // yes or no
	Int          // a whole number
	Size         // bytes: a number with a unit, such as 1.5gb or 512Mi
	Seconds      // time in whole seconds: a number with ms, s, m, h, d or w
	Millis       // time in whole milliseconds, written likewise
	Events       // the letters of notify-keyspace-events
	Limits       // the four words of each class of client-output-buffer-limit
	Numbers      // the percentiles of latency-tracking-info-percentiles
)

// String returns the name of the type in help texts and in docs/reference/settings.md.
func (t Type) String() string {
	return [...]string{"text", "word", "yes|no", "number", "size", "time", "time", "letters", "limits", "numbers"}[t]
}

// Group is the section of the help text and of docs/reference/settings.md that lists a setting.
type Group string

// The groups, in the order in which they are shown.
const (
	GroupData    Group = "Data"
	GroupBackups Group = "Backups"
	GroupClients Group = "Clients"
	GroupTLS     Group = "TLS for clients"
	GroupLimits  Group = "Limits"
	GroupHTTP    Group = "HTTP"
	GroupCluster Group = "Cluster"
	GroupStreams Group = "Keys and streams"
	GroupLogging Group = "Logging"
)

var groups = []Group{GroupData, GroupBackups, GroupClients, GroupTLS, GroupLimits, GroupHTTP, GroupCluster, GroupStreams, GroupLogging}

// Scope determines where the value of a setting must be the same.
type Scope uint8

// The scopes. Replicas would diverge if a Cluster or Partition setting differed between nodes.
const (
	Node      Scope = iota // each node has its own
	Cluster                // the same on all nodes
	Partition              // part of the replicated state of each partition
)

func (s Scope) String() string { return [...]string{"node", "cluster", "partition"}[s] }

// Change determines when a new value takes effect.
type Change uint8

// The ways to change a setting.
const (
	Restart Change = iota // at the next restart
	Runtime               // immediately, through CONFIG SET
)

func (c Change) String() string { return [...]string{"restart", "run time"}[c] }

// Settings returns a copy of the declarations, in order.
func Settings() []Setting {
	return append([]Setting(nil), settings...)
}

// EnvName returns the name of the environment variable for the setting.
func (s *Setting) EnvName() string {
	return envPrefix + "_" + envReplacer.Replace(strings.ToUpper(s.Name))
}

const envPrefix = "MILLRACE"

var envReplacer = strings.NewReplacer("-", "_")

// summary returns the first sentence of the effect, without its full stop.
func (s *Setting) summary() string {
	first, _, _ := strings.Cut(s.Effect, ". ")
	return strings.TrimSuffix(plain(first), ".")
}

// plain strips Markdown and cross-references from text, for terminals and comments.
func plain(text string) string { return markup.ReplaceAllString(text, "$1") }

var markup = regexp.MustCompile(" See \\[[^]]*\\]\\([^)]*\\)\\.|`|\\[([^]]*)\\]\\([^)]*\\)")

// names returns all names by which a redis.conf may refer to the setting.
func (s *Setting) names() []string {
	names := []string{s.Name}
	for _, r := range s.Redis {
		names = append(names, r.Name)
	}
	return names
}

func lookup(name string) *Setting {
	for i := range settings {
		if settings[i].Name == name {
			return &settings[i]
		}
	}
	return nil
}
