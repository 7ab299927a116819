package config

import (
	"cmp"
	"slices"
	"strings"
)

// instead describes what Millrace does instead, for the unsupported parameters that users rely on most.
var instead = map[string]string{
	"appendonly":       "persistence is always on: all data is written to disk and survives a restart",
	"cluster-enabled":  "this node is not part of a Redis Cluster: use cluster-addr and join to form a Millrace cluster",
	"daemonize":        "the node stays in the foreground",
	"loadmodule":       "modules are not supported, so their commands are unavailable",
	"logfile":          "the node logs to standard error",
	"maxmemory-policy": "keys are never evicted: above maxmemory, commands that may need more memory are rejected",
	"replicaof":        `this node is not a replica: it has its own data and accepts writes. Use "millrace import" to migrate from Redis`,
	"sentinel":         `this node stores data, and does not monitor other servers. Use "millrace config from sentinel.conf" to replace a Sentinel`,
}

// differences returns one sentence for each important way in which Redis would behave differently.
func (r *redisConf) differences() (list []string) {
	for _, name := range r.missing {
		if text := instead[name]; text != "" {
			list = append(list, name+": "+text)
		}
	}
	if _, chosen := (*r.c.origins)["addr"]; r.c.asRedis && !r.bound && !chosen && r.c.FirstAddr() != "" && isLoopback(r.c.FirstAddr()) {
		list = append(list, "bind: not set, so only local clients can connect. Redis would listen on all interfaces, as with bind *")
	}
	return list
}

// aliases maps alternative parameter names, mostly Valkey's, to the canonical ones.
var aliases = map[string]string{
	"commandlog-execution-slower-than":  "slowlog-log-slower-than",
	"commandlog-slow-execution-max-len": "slowlog-max-len",
	"slaveof":                           "replicaof",
}

// newerEventLetters are the notify-keyspace-events letters that Redis 8 added.
const newerEventLetters = "aocSTIV"

// translate converts the name and value of a redis.conf line to ones that Millrace knows.
func (r *redisConf) translate(name, value string) (string, string) {
	switch {
	case name == "log-format" && slices.Contains([]string{"legacy", "logfmt"}, lower(value)): // Valkey's formats
		value = "text"
	case name == "notify-keyspace-events":
		for _, letter := range strings.Split(newerEventLetters, "") {
			if strings.Contains(value, letter) {
				value = strings.ReplaceAll(value, letter, "")
				r.markMissing("the letter " + letter + " of " + name)
			}
		}
	}
	return cmp.Or(aliases[name], name), value
}

// isModuleParameter reports whether a parameter belongs to a module. Parameters of the modules bundled with Redis 8 have no dot.
func isModuleParameter(name string) bool {
	module, _, found := strings.Cut(name, "-")
	return strings.Contains(name, ".") || found && slices.Contains([]string{"bf", "cf", "json", "search", "ts"}, module)
}

// isHarmless reports whether a line can be ignored without a warning. Most such lines are in the stock redis.conf, and warnings about
// them would hide the important ones.
func isHarmless(name, value string) bool {
	switch name {
	case "always-show-logo", "appenddirname", "appendfilename", "dbfilename", "disable-thp", "oom-score-adj-values", "replica-serve-stale-data",
		"set-proc-title", "slave-serve-stale-data":
		return true
	case "oom-score-adj", "syslog-enabled":
		return lower(value) == "no"
	case "supervised": // the node always notifies systemd
		return lower(value) != "upstart"
	case "replicaof":
		return lower(value) == "no one"
	}
	return false
}
