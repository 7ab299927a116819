package config

import (
	"cmp"
	"fmt"
	"net"
	"strings"

	"go.yaml.in/yaml/v3"
)

// sentinelConf holds the lines of a sentinel.conf that clients depend on.
type sentinelConf struct {
	masters []string // the names in the "sentinel monitor" lines
	port    string   // empty if the file sets none
}

func (s *sentinelConf) applyLine(name string, words []string) {
	switch {
	case name == "port":
		s.port = strings.Join(words, " ")
	case name == "sentinel" && len(words) > 1 && lower(words[0]) == "monitor":
		s.masters = append(s.masters, words[1])
	}
}

// sentinelYAML returns the settings with which a node replaces the Sentinel that r configures.
func (r *redisConf) sentinelYAML(origin string) (string, error) {
	const defaultPort = "26379"
	host := "" // a Sentinel listens on all interfaces by default
	if r.bound {
		host = r.host
	}
	port := cmp.Or(r.sentinel.port, defaultPort)
	if r.c.TLSAddr != "" {
		port = r.tlsPort
	}
	values := map[string]string{"sentinel-addr": net.JoinHostPort(host, port), "sentinel-name": r.sentinel.masters[0]}
	if r.c.RequirePass != "" {
		values["sentinel-password"] = r.c.RequirePass
	}
	text, err := yaml.Marshal(values)
	if err != nil {
		return "", err
	}
	return fmt.Sprintf("# Converted from %s, which configures a Redis Sentinel. Millrace nodes replace both the Sentinels and the servers.\n"+
		"# Add these settings to every node of a cluster, and give your clients the nodes as their Sentinels.\n%s\n# %s\n",
		origin, text, strings.Join(r.sentinelNotes(), "\n# ")), nil
}

func (r *redisConf) sentinelNotes() []string {
	notes := []string{
		`Convert the master's redis.conf for the other settings, and copy its data with "millrace import".`,
		"The quorum, timeouts and scripts of the Sentinel have no effect: the nodes fail over with Raft.",
		"If clients reach a node at another address, as with announce-ip, set client-advertise.",
	}
	if others := r.sentinel.masters[1:]; len(others) > 0 {
		notes = append(notes, fmt.Sprintf("A cluster has one master name. Each of the other masters needs its own cluster: %q.", others))
	}
	if r.c.TLSAddr != "" {
		notes = append(notes, "The Sentinel uses TLS. sentinel-addr accepts TLS only if tls-addr is set, and uses the same certificate.")
	}
	if r.users.Len() > 0 || r.values["aclfile"] != nil {
		notes = append(notes, "The Sentinel's ACL users are not converted: only sentinel-password protects sentinel-addr.")
	}
	return notes
}
