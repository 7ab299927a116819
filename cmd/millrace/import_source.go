package main

import (
	"cmp"
	"errors"
	"fmt"
	"net"
	"net/url"
	"os"
	"slices"
	"strconv"
	"strings"

	"github.com/millrace-io/millrace/server/config"
	"github.com/millrace-io/millrace/server/migrate/redisimport"
)

// sourceFlags holds the flags for connecting to the running Redis that --from names.
type sourceFlags struct {
	passwordFile         string
	master               string // the master's name in Sentinel
	sentinelPasswordFile string
	tls                  connection // only the certificate files are used
	atOnce               bool
	undo                 bool
}

func (f *sourceFlags) flags() config.FlagGroup {
	group := newFlagGroup("Live migration from Redis")
	group.Flags.BoolVar(&f.atOnce, "switch", false, "cut over without a prompt as soon as the node has caught up: make Redis reject writes, then exit")
	group.Flags.BoolVar(&f.undo, "undo-fence", false, "make the Redis server in --from accept writes again, and import nothing")
	group.Flags.StringVar(&f.passwordFile, "from-password-file", "", "read the Redis password from the first line of this file")
	group.Flags.StringVar(&f.master, "from-master", "", "`name` of the master, if --from is a Sentinel that monitors several")
	group.Flags.StringVar(&f.sentinelPasswordFile, "from-sentinel-password-file", "", "read the Sentinel password from the first line of this "+
		"file, if it differs from the Redis password")
	group.Flags.StringVar(&f.tls.authority, "from-ca-cert", "", "CA certificate file for verifying the Redis server's certificate (default: the system's CAs)")
	group.Flags.StringVar(&f.tls.cert, "from-cert", "", "client certificate file for Redis")
	group.Flags.StringVar(&f.tls.key, "from-key", "", "private key file for --from-cert")
	return group
}

// isAddress reports whether --from names a running Redis.
func isAddress(from string) bool {
	scheme, _, found := strings.Cut(withScheme(from), "://")
	return found && slices.Contains([]string{"redis", "rediss", "valkey", "valkeys", "unix"}, strings.ToLower(scheme))
}

// withScheme turns host:port into a URL, unless a file has that name.
func withScheme(from string) string {
	_, port, _ := net.SplitHostPort(from)
	_, notAPort := strconv.ParseUint(port, 10, 16)
	if _, missing := os.Stat(from); notAPort != nil || missing == nil || strings.ContainsAny(from, `/\@`) {
		return from
	}
	return "redis://" + from
}

// at returns the source for an address such as redis://user:password@host:6379/0, rediss:// for TLS, or unix:///path.
func (f *sourceFlags) at(from string) (*redisimport.Source, error) {
	u, err := url.Parse(from)
	if err != nil {
		return nil, usageError{errors.New("--from is not a valid URL: percent-encode special characters in a password, or use --from-password-file")} // err is omitted because it may contain the password
	}
	source := &redisimport.Source{Network: "unix", Addr: u.Path, User: u.User.Username(), Master: f.master}
	hasPassword, err := f.findPasswords(u, source)
	if err != nil {
		return nil, err
	}
	_, source.Name = shownAddress(from, hasPassword)
	if u.Scheme == "unix" {
		return source, nil
	}
	if strings.Contains(u.Path+u.RawQuery+u.Fragment, "@") && u.User == nil && !u.Query().Has("password") { // the host may be the start of a password
		return nil, usageError{errors.New("--from: write /, ? and # in a password as %2F, %3F and %23, or use --from-password-file")}
	}
	if u.Hostname() == "" || strings.Trim(u.Path, "/0123456789") != "" {
		return nil, usageError{errors.New("--from must have the form redis://host:6379")}
	}
	source.Network, source.Addr = "tcp", net.JoinHostPort(u.Hostname(), cmp.Or(u.Port(), "6379"))
	if u.Scheme == "rediss" || u.Scheme == "valkeys" {
		source.TLS, err = f.tls.tlsConfig()
	}
	return source, err
}

// findPasswords sets the passwords of a source, and reports whether a Redis password was given.
func (f *sourceFlags) findPasswords(u *url.URL, source *redisimport.Source) (given bool, err error) {
	source.Password, given = u.User.Password()
	if u.Query().Has("password") {
		source.Password, given = u.Query().Get("password"), true
	}
	if f.passwordFile != "" {
		given = true
		source.Password, err = firstLine(f.passwordFile)
		if err != nil {
			return false, usageError{fmt.Errorf("--from-password-file: %w", err)}
		}
	}
	if f.sentinelPasswordFile != "" {
		source.SentinelPassword, err = firstLine(f.sentinelPasswordFile)
		if err != nil {
			return false, usageError{fmt.Errorf("--from-sentinel-password-file: %w", err)}
		}
	}
	return given, nil
}

// namesOneDatabase reports whether a URL selects a database other than the first.
func namesOneDatabase(address string) bool {
	u, err := url.Parse(address)
	return err == nil && u.Scheme != "unix" && strings.Trim(u.Path, "/0") != ""
}

// shownAddress returns a short name for the Redis at a valid address, and the address with anything that may be a password removed. If
// no password was given, the user name may be one: redis-cli interprets redis://secret@host that way.
func shownAddress(address string, hasPassword bool) (name, from string) {
	u, err := url.Parse(address)
	if err != nil {
		return "", ""
	}
	shown := url.URL{Scheme: u.Scheme, Host: u.Host}
	if user := u.User.Username(); user != "" && hasPassword {
		shown.User = url.User(user)
	}
	if u.Scheme == "unix" {
		shown.Path = u.Path
		return u.Path, shown.String()
	}
	return strings.TrimSuffix(u.Host, ":6379"), shown.String()
}
