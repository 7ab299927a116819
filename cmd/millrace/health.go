package main

import (
	"cmp"
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/url"
	"os"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/millrace-io/millrace/internal/errcode"
	"github.com/millrace-io/millrace/server/config"
	"github.com/millrace-io/millrace/server/observe/overview"
)

func newHealth() *cobra.Command {
	var to connection
	cmd := &cobra.Command{
		Use:   "health",
		Short: "Check whether a node accepts writes",
		Long: "Check whether a node accepts writes. The exit code is 0 if it does. Otherwise the exit code is 1, and the\n" +
			"output gives the reason and the next step. Further lines list warnings, most severe first, if the user has\n" +
			"permission to run MILLRACE OVERVIEW.\n\n" +
			"--alive is a liveness check, for supervisors that restart unhealthy processes: the exit code is 1 only if a\n" +
			"restart would help.\n\n" +
			"The check uses HTTP, at --http-addr or at the port of --addr plus 2000. If nothing listens on that default\n" +
			"port, it uses the Redis protocol at --addr. In that case the user needs permission to run MILLRACE OVERVIEW;\n" +
			"without it, the exit code shows only whether the node responds.",
		Example: "  millrace health\n  millrace health --http-addr 127.0.0.1:8379",
		Args:    noArgs,
	}
	connect := to.flags()
	_ = connect.Flags.Set("wait", "5s") // cannot fail: a valid duration
	connect.Flags.Lookup("wait").DefValue = "5s"
	what := newFlagGroup("Health check")
	alive := what.Flags.Bool("alive", false, "check only that the node responds (liveness)")
	addFlags(cmd, append([]config.FlagGroup{what, connect}, config.Flags("addr", "tls-addr", "http-addr", "requirepass", "config")...))
	cmd.RunE = func(cmd *cobra.Command, _ []string) error {
		c, err := settings(cmd)
		if err != nil {
			return err
		}
		page, login := "/healthz", (*url.Userinfo)(nil)
		if !*alive {
			page, login = "/readyz?writes", to.plainLogin(cmd, c)
		}
		text, err := checkHTTP(c, page, to.wait, login)
		if errors.Is(err, errNoHTTP) {
			text, err = checkRESP(cmd, &to, c, *alive)
		}
		if err != nil {
			return err
		}
		_, err = fmt.Fprintln(cmd.OutOrStdout(), text)
		return err
	}
	return cmd
}

var errNoHTTP = errors.New("the node has no HTTP listener")

// checkHTTP fetches a health page from the node and returns its text. If the status is not 200, the text is returned as the error. It
// returns errNoHTTP if nothing is listening for HTTP. login may be nil.
func checkHTTP(c *config.Config, page string, wait time.Duration, login *url.Userinfo) (string, error) {
	addr, named := c.HTTPAddress(c.FirstAddr())
	if addr == "" {
		return "", errNoHTTP
	}
	host, port, _ := net.SplitHostPort(addr) // already validated
	if ip := net.ParseIP(host); ip.IsUnspecified() {
		host = "" // all interfaces
	}
	scheme := "http://"
	if c.Addr == "" {
		scheme, login = "https://", nil // send no credentials, since the certificate is not verified
	}
	web := http.Client{Timeout: wait, Transport: &http.Transport{
		// The response is not secret, and certificates are rarely issued for localhost.
		TLSClientConfig: &tls.Config{InsecureSkipVerify: true},
	}}
	req, err := http.NewRequest(http.MethodGet, scheme+net.JoinHostPort(cmp.Or(host, "127.0.0.1"), port)+page, nil)
	if err != nil {
		return "", err
	}
	if login != nil {
		password, _ := login.Password()
		req.SetBasicAuth(login.Username(), password)
	}
	resp, err := web.Do(req)
	if refused := new(net.OpError); !named && errors.As(err, &refused) && refused.Op == "dial" {
		return "", errNoHTTP // a node runs without HTTP if another process has the port
	}
	if err != nil {
		return "", noResponse(req.URL.Host, wait, err)
	}
	defer resp.Body.Close()
	body, err := io.ReadAll(io.LimitReader(resp.Body, 64<<10))
	if err != nil {
		return "", noResponse(req.URL.Host, wait, err)
	}
	text := strings.TrimSpace(string(body))
	if resp.StatusCode != http.StatusOK {
		return "", reportError(cmp.Or(text, resp.Status))
	}
	return text, nil
}

// noResponse explains why a request to the node at addr has failed.
func noResponse(addr string, wait time.Duration, err error) error {
	if os.IsTimeout(err) {
		return fmt.Errorf("the node at %s did not respond within %s: it is frozen, overloaded or unreachable. "+
			"Check its process and the network, and restart the node if it stays frozen", addr, wait)
	}
	if request := new(url.Error); errors.As(err, &request) {
		err = request.Err
	}
	return fmt.Errorf("no response from the node at %s: %w. Check that it is running, and that this is its HTTP address", addr, err)
}

// plainLogin returns the credentials to send over plain HTTP, or nil. The node requires credentials only to list its warnings, not to
// report its health.
func (co *connection) plainLogin(cmd *cobra.Command, c *config.Config) *url.Userinfo {
	if co.secure(c) || co.findPassword(cmd, c) != nil || co.password == "" {
		return nil
	}
	return url.UserPassword(cmp.Or(co.user, "default"), co.password)
}

// checkRESP checks a node's health over its Redis port.
func checkRESP(cmd *cobra.Command, to *connection, c *config.Config, alive bool) (string, error) {
	conn, err := to.dial(cmd, c)
	if err == nil {
		defer conn.Close()
		err = conn.Client.Ping(cmd.Context()).Err()
	}
	if alive && errcode.Is(err, errcode.Loading) {
		return answers, nil // the node is replaying its log or waiting for peers, so a restart would not help
	}
	if alive || err != nil {
		return answers, err
	}
	return checkWrites(conn.Do(cmd.Context(), "MILLRACE", "OVERVIEW").Text())
}

const (
	answers   = "the node is responding"
	unchecked = answers + ", but writes were not checked: "
)

// checkWrites returns a node's health from its reply to MILLRACE OVERVIEW.
func checkWrites(reply string, err error) (string, error) {
	switch {
	case errcode.Is(err, errcode.NoPerm):
		return unchecked + "grant the user +millrace|overview, or pass the node's --http-addr", nil
	case errcode.Is(err, errcode.UnknownCommand):
		return unchecked + "the server is not a Millrace node", nil
	}
	r, invalid := parseOverview([]byte(reply))
	if err := cmp.Or(err, invalid); err != nil {
		return "", fmt.Errorf("check whether the node accepts writes: %w", err)
	}
	for i := range r.Nodes {
		switch w := &r.Nodes[i].Writes; {
		case !r.Nodes[i].Self:
		case w.Refused():
			return "", reportError(strings.Join(append([]string{w.String()}, r.Lines()...), "\n"))
		case w.State == overview.WritesReady:
			return strings.Join(append([]string{answers}, r.Lines()...), "\n"), nil
		}
	}
	return "", errors.New("the node does not report whether it accepts writes")
}
