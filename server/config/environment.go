package config

import (
	"os"
	"regexp"
	"slices"
	"strings"

	"github.com/millrace-io/millrace/internal/nearest"
)

// UnknownVariables returns the sorted names of the MILLRACE_ environment variables that name no
// setting. Applications that share an environment with the node have their own, such as MILLRACE_URL.
func UnknownVariables() (names []string) {
	known := map[string]bool{fileVariable: true}
	for i := range settings {
		known[settings[i].EnvName()] = true
	}
	for _, entry := range os.Environ() {
		name, value, _ := strings.Cut(entry, "=")
		rest, ours := strings.CutPrefix(name, envPrefix+"_")
		if ours && !known[name] && !isServiceLink(rest, value) {
			names = append(names, name)
		}
	}
	slices.Sort(names)
	return names
}

// checkEnvironment rejects the unknown variables that were probably meant for the node.
func (c *Config) checkEnvironment() error {
	for _, variable := range UnknownVariables() {
		name := lower(strings.ReplaceAll(strings.TrimPrefix(variable, envPrefix+"_"), "_", "-"))
		switch {
		case name == "port" && strings.HasSuffix(c.Addr, ":"+os.Getenv(variable)): // it tells a client the node's own port
		case synonyms[name] != "":
			return &Error{Origin: variable, Reason: "unknown setting: use " + synonyms[name] + " instead"}
		case resemblesSetting(name):
			return &Error{Origin: variable, Reason: unknown(name)}
		case passwordName.MatchString(name) && !c.usesPassword(os.Getenv(variable)):
			return &Error{Origin: variable, Reason: "unknown setting: this password would be ignored; " +
				"set MILLRACE_REQUIREPASS to it, or rename the variable if it is for another program"}
		}
	}
	return nil
}

// synonyms maps the names that other servers use to ours.
var synonyms = map[string]string{
	"data-dir": "dir", "datadir": "dir", "config-file": fileVariable, "config-path": fileVariable, "address": "addr",
	"http-port": "http-addr", "cluster-port": "cluster-addr", "sentinel-port": "sentinel-addr",
}

var passwordName = regexp.MustCompile(`pas+w|passphrase|(^|-)(pass|pwd?|auth|secret)(-|$)|requirepass`)

// usesPassword reports whether the node has a password anyway, so that ignoring a copy is harmless.
func (c *Config) usesPassword(text string) bool {
	return slices.Contains([]string{"", c.RequirePass, c.SentinelPassword, c.ClusterSecret}, text)
}

// resemblesSetting reports whether a name is a Redis parameter, or a misspelled setting.
func resemblesSetting(name string) bool {
	names := []string{FileFlag}
	for i := range settings {
		names = append(names, settings[i].Name)
	}
	if !strings.Contains(name, "-") { // a word such as "stream" or "group" is no typo of the settings that it begins
		names = slices.DeleteFunc(names, func(setting string) bool { return strings.HasPrefix(setting, name+"-") })
	}
	return nearest.Name(name, names) != "" || OfRedis(name) != "" && name != "user"
}

// serviceLink matches the variables that Kubernetes sets for a service: SERVICE_HOST, SERVICE_PORT, PORT_6379_TCP_ADDR and the like.
var serviceLink = regexp.MustCompile(`^(\w+_)?(SERVICE_HOST|SERVICE_PORT(_\w+)?|PORT_\d+_(TCP|UDP|SCTP)(_(PROTO|PORT|ADDR))?)$`)

// isServiceLink reports whether a variable is one that Kubernetes sets in every container of a namespace with a service named
// "millrace" or "millrace-orders". name excludes the prefix MILLRACE_. A name that ends in PORT might be meant as a setting, so it
// counts as a service link only if its value is a URL.
func isServiceLink(name, value string) bool {
	if strings.HasSuffix("_"+name, "_PORT") && strings.Contains(value, "://") {
		return true
	}
	return serviceLink.MatchString(name)
}
