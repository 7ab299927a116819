package config

import (
	"regexp"
	"slices"
	"strings"
)

// checkEnvironment refuses variables that begin with MILLRACE_ and name no setting. Entries are
// those of os.Environ.
func checkEnvironment(entries []string) error {
	known := map[string]bool{fileVariable: true}
	for i := range settings {
		known[settings[i].EnvName()] = true
	}
	slices.Sort(entries) // so that the error always names the same of several unknown variables
	for _, entry := range entries {
		name, value, _ := strings.Cut(entry, "=")
		rest, ours := strings.CutPrefix(name, envPrefix+"_")
		if ours && !known[name] && !isServiceLink(rest, value) {
			return &Error{Origin: name, Reason: unknown(strings.ReplaceAll(rest, "_", "-"))}
		}
	}
	return nil
}

// serviceLink matches the variables that Kubernetes sets for a service: SERVICE_HOST, SERVICE_PORT, PORT_6379_TCP_ADDR and the like.
var serviceLink = regexp.MustCompile(`^(\w+_)?(SERVICE_HOST|SERVICE_PORT(_\w+)?|PORT_\d+_(TCP|UDP|SCTP)(_(PROTO|PORT|ADDR))?)$`)

// isServiceLink recognises variables that Kubernetes sets in every container of a namespace with a service named "millrace" or
// "millrace-orders". name lacks the prefix MILLRACE_. Such variables are not meant as settings. A name that ends in PORT might be,
// so it counts as such a variable only if its value is a URL.
func isServiceLink(name, value string) bool {
	if strings.HasSuffix("_"+name, "_PORT") && strings.Contains(value, "://") {
		return true
	}
	return serviceLink.MatchString(name)
}
