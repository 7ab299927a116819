package millrace

import (
	"cmp"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"net"
	"net/url"
	"os"
	"strconv"
	"strings"

	"github.com/redis/go-redis/v9"

	"github.com/millrace-io/millrace/messaging/internal/failover"
)

const defaultSentinelPort = "26379"

// errMalformed replaces an error that could quote a part of the password.
var errMalformed = errors.New("expected redis[s]://[user:password@]host[:port][/database][?option=value&...], " +
	"with special characters in passwords percent-encoded")

// CheckURL returns an error if Open would reject a URL. It uses no network.
func CheckURL(url string) error {
	_, _, err := parseURL(url)
	return err
}

// parseURL returns the client's options. cluster is nil if the URL names one server. The syntax for
// Sentinels is that of redis.ParseFailoverURL, and the TLS options are those of the Python package.
func parseURL(text string) (o *redis.Options, cluster *failover.Options, err error) {
	u, err := url.Parse(text)
	if err != nil {
		return nil, nil, errMalformed
	}
	query, queryErr := url.ParseQuery(u.RawQuery)
	own := takeOptions(query, "addr", "master_name", "username", "password", "ssl_ca_certs", "ssl_certfile", "ssl_keyfile")
	// A plain URL may have a malformed option, which go-redis has always ignored.
	if queryErr != nil && len(own) > 0 {
		return nil, nil, errMalformed
	}
	u.RawQuery = query.Encode()
	o, cluster, err = optionsOf(u, own)
	if err != nil && hasStrayPassword(text, u, own) {
		return nil, nil, errMalformed
	}
	return o, cluster, err
}

// takeOptions removes the named options from a query, and returns them.
func takeOptions(query url.Values, names ...string) url.Values {
	taken := url.Values{}
	for _, name := range names {
		if query.Has(name) {
			taken[name] = query[name]
			query.Del(name)
		}
	}
	return taken
}

// hasStrayPassword reports whether an unescaped character may have moved a part of a password to the
// path or to the name of an option.
func hasStrayPassword(text string, u *url.URL, own url.Values) bool {
	_, rest, _ := strings.Cut(text, "//")
	if end := strings.IndexAny(rest, "/?#"); end >= 0 {
		path, _, _ := strings.Cut(rest[end:], "password=")
		if strings.Contains(path, "@") {
			return true
		}
	}
	for _, values := range u.Query() {
		if own.Has("password") && values[0] == "" {
			return true
		}
	}
	return u.Opaque != ""
}

// optionsOf interprets a URL. own has the options that go-redis does not know.
func optionsOf(u *url.URL, own url.Values) (*redis.Options, *failover.Options, error) {
	if strings.Contains(u.Host, ",") {
		return nil, nil, errors.New("several hosts: add each further one as ?addr=host:port")
	}
	o, err := redis.ParseURL(u.String())
	if err != nil {
		return nil, nil, err
	}
	if err := loadCertificates(o.TLSConfig, own); err != nil {
		return nil, nil, err
	}
	if !u.Query().Has("auth_empty_password") {
		// A certificate may already have logged in the user, for whom AUTH would fail.
		o.AuthEmptyPassword = own.Get("ssl_certfile") == ""
	}

	viaSentinel := own.Has("master_name")
	switch {
	case !viaSentinel && (own.Has("username") || own.Has("password")):
		return nil, nil, errors.New("the options username and password need master_name: otherwise write user:password@host")
	case !viaSentinel && !own.Has("addr"):
		return o, nil, nil
	case o.Network != "tcp":
		return nil, nil, errors.New("the options addr and master_name need redis:// or rediss://")
	case viaSentinel && own.Get("master_name") == "":
		return nil, nil, errors.New("master_name is empty: use the setting sentinel-name, by default mymaster")
	}
	cluster := &failover.Options{
		Master: own.Get("master_name"), Username: o.Username, Password: o.Password, AuthEmptyPassword: o.AuthEmptyPassword,
	}
	if viaSentinel {
		o.Addr = net.JoinHostPort(cmp.Or(u.Hostname(), "localhost"), cmp.Or(u.Port(), defaultSentinelPort))
		o.Username = own.Get("username")
		o.Password = own.Get("password")
	}
	cluster.Addrs = append([]string{o.Addr}, own["addr"]...)
	for _, addr := range cluster.Addrs {
		if !isHostPort(addr) {
			return nil, nil, fmt.Errorf("the address %q is not host:port", addr)
		}
	}
	if o.TLSConfig != nil {
		cluster.TLS = o.TLSConfig.Clone()
		cluster.TLS.ServerName = ""
	}
	return o, cluster, nil
}

func isHostPort(addr string) bool {
	host, port, err := net.SplitHostPort(addr)
	if err != nil || host == "" {
		return false
	}
	_, err = strconv.ParseUint(port, 10, 16)
	return err == nil
}

// loadCertificates adds the files that the options name to config, which is nil without TLS.
func loadCertificates(config *tls.Config, options url.Values) error {
	authority, certificate, key := options.Get("ssl_ca_certs"), options.Get("ssl_certfile"), options.Get("ssl_keyfile")
	switch {
	case config == nil && authority+certificate+key != "":
		return errors.New("the options ssl_ca_certs, ssl_certfile and ssl_keyfile need rediss://")
	case certificate == "" && key != "":
		return errors.New("ssl_keyfile needs ssl_certfile")
	}
	if authority != "" {
		pem, err := os.ReadFile(authority)
		if err != nil {
			return fmt.Errorf("ssl_ca_certs: %w", err)
		}
		config.RootCAs = x509.NewCertPool()
		if !config.RootCAs.AppendCertsFromPEM(pem) {
			return fmt.Errorf("ssl_ca_certs: %s contains no PEM certificate", authority)
		}
	}
	if certificate != "" {
		pair, err := tls.LoadX509KeyPair(certificate, cmp.Or(key, certificate))
		if err != nil {
			return fmt.Errorf("ssl_certfile and ssl_keyfile: %w", err)
		}
		config.Certificates = []tls.Certificate{pair}
	}
	return nil
}
