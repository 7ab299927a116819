package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"math"
	"net"
	"net/url"
	"os"
	"slices"
	"strings"
	"syscall"
	"time"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/millrace-io/millrace/cmd/millrace/admin"
	"github.com/millrace-io/millrace/cmd/millrace/client"
	"github.com/millrace-io/millrace/internal/errcode"
	"github.com/millrace-io/millrace/internal/jsonbytes"
	"github.com/millrace-io/millrace/internal/redisconn"
	"github.com/millrace-io/millrace/server/config"
)

// replyWithin is how long a node may be silent before another is tried. Without a quorum, it replies after 10 s.
const replyWithin = 15 * time.Second

// clientCommand is a subcommand for streams, which stays connected through a failover.
type clientCommand struct {
	*cobra.Command
	own config.FlagGroup
	to  connection
	url string
	yes bool
}

// newClientCommand derives the number of arguments, and their completion, from use.
func newClientCommand(use, short, example string) *clientCommand {
	c := &clientCommand{Command: &cobra.Command{Use: use, Short: short, Example: example}, own: newFlagGroup("Options")}
	required, _, _ := strings.Cut(strings.TrimSuffix(use, "..."), "[")
	most := len(strings.Fields(use)) - 1
	if strings.Contains(use, "...") {
		most = math.MaxInt
	}
	c.Args, c.ValidArgsFunction = wantArgs(len(strings.Fields(required))-1, most), c.completeArgument
	return c
}

// runs completes the command, after its own flags were defined.
func (c *clientCommand) runs(run func(args []string) error, more ...config.FlagGroup) *cobra.Command {
	to := c.to.flags()
	to.Flags.Lookup("wait").Usage = "how long to retry during an outage"
	to.Flags.StringVarP(&c.url, "url", "u", "", "`URL` such as redis://user:password@host:6379/0; rediss:// for TLS, ?addr=host:port for further nodes")
	addFlags(c.Command, slices.Concat([]config.FlagGroup{c.own}, more, []config.FlagGroup{to}, config.Flags("addr")))
	_ = c.RegisterFlagCompletionFunc("group", c.completeGroup) // fails if there is no such flag
	c.RunE = func(_ *cobra.Command, args []string) error {
		survivePipe()
		err := run(args)
		if file, ok := errors.AsType[*os.PathError](err); err == nil || ok && errors.Is(file, syscall.EPIPE) {
			return nil
		}
		if len(args) > 0 && errcode.Is(err, errcode.WrongTypeUnnamed) {
			err = fmt.Errorf("key %q is not a stream: %w", args[0], err)
		}
		return printableError{err}
	}
	return c.Command
}

// printableError escapes the control characters that a server's error may repeat from a name.
type printableError struct{ error }

func (e printableError) Error() string { return jsonbytes.Printable(e.error.Error()) }
func (e printableError) Unwrap() error { return e.error }

// connected calls f with a session.
func (c *clientCommand) connected(f func(*client.Session) error) error {
	ofNode := pflag.NewFlagSet("", pflag.ContinueOnError) // a command's own --timeout is not that setting
	ofNode.AddFlag(c.Flag("addr"))
	ofNode.AddFlag(c.Flag("config"))
	node, err := config.Load(ofNode)
	if err != nil {
		return usageError{err}
	}
	if c.to.wait <= 0 {
		return usageError{errors.New("--wait must be positive")}
	}
	addrs, database := []string{c.to.addr(c.Command, node)}, ""
	if c.url == "" && !c.Flags().Changed("addr") && os.Getenv("MILLRACE_URL") != "" {
		c.notify("warning: MILLRACE_URL is not a setting: connecting to " + addrs[0] + "; pass --url for another server")
	}
	if c.url != "" {
		node = config.Default() // the local node's password is not for this server
		addrs, database, err = c.applyURL()
	}
	if err != nil {
		return usageError{err}
	}
	if err := c.to.findPassword(c.Command, node); err != nil {
		return err
	}
	to, ctx := c.to, context.WithoutCancel(c.Context())
	to.wait = min(max(to.wait, 5*time.Second), replyWithin) // longer than any blocking read
	server := &client.Server{Wait: c.to.wait, WaitsAtStart: c.Flags().Changed("wait"), Database: database, Notify: c.notify}
	server.Dial = func(addr string) (*redisconn.Conn, error) { return to.connectTo(ctx, addr, node) }
	s, err := server.Connect(ctx, addrs...)
	if err != nil {
		return err
	}
	defer s.Close()
	return f(s)
}

// outlastOutages makes a long-running command retry indefinitely, unless --wait is given.
func (c *clientCommand) outlastOutages(s *client.Session) {
	if !c.Flags().Changed("wait") {
		s.Server.Wait = 0
	}
}

// applyURL takes the credentials and TLS from --url.
func (c *clientCommand) applyURL() (addrs []string, database string, _ error) {
	if c.Flags().Changed("addr") {
		return nil, "", errors.New("--url and --addr cannot be combined")
	}
	invalid := errors.New("--url must have the form redis://host:6379/0?addr=other:6379; percent-encode special characters in a password")
	u, err := url.Parse(c.url) // its error may contain the password
	if err != nil || u.Scheme != "redis" && u.Scheme != "rediss" || u.Hostname() == "" || u.Fragment != "" {
		return nil, "", invalid
	}
	query, err := url.ParseQuery(u.RawQuery)
	addrs = append([]string{net.JoinHostPort(u.Hostname(), cmp.Or(u.Port(), "6379"))}, query["addr"]...)
	database = strings.Trim(u.Path, "/")
	query.Del("addr")
	if err != nil || len(query) > 0 || strings.Trim(database, "0123456789") != "" {
		return nil, "", invalid
	}
	password, _ := u.User.Password()
	c.to.user, c.to.password = cmp.Or(c.to.user, u.User.Username()), cmp.Or(c.to.password, password)
	c.to.tls = c.to.tls || u.Scheme == "rediss"
	return addrs, strings.TrimLeft(database, "0"), nil
}

// notify prints a message for the user, in place of any progress line.
func (c *clientCommand) notify(text string) {
	text = jsonbytes.Printable(text)
	if isTerminal(c.ErrOrStderr()) {
		text = "\r\x1b[K" + text
	}
	fmt.Fprintln(c.ErrOrStderr(), text)
}

// asks adds --yes.
func (c *clientCommand) asks() *clientCommand {
	c.own.Flags.BoolVarP(&c.yes, "yes", "y", false, "delete, skip or replay entries without asking")
	return c
}

// acceptsYes adds --yes to a command that changes data but never asks, because scripts pass the
// flag to every such command.
func (c *clientCommand) acceptsYes() *clientCommand {
	c.own.Flags.BoolVarP(&c.yes, "yes", "y", false, "has no effect: this command never asks")
	return c
}

// confirm implements admin.Admin.Confirm.
func (c *clientCommand) confirm(effect string) error { return confirmEffect(c.Command, c.yes, effect) }

// caution implements admin.Admin.Caution.
func (c *clientCommand) caution(effect string) error {
	if canAsk(c.Command) && !c.yes {
		return c.confirm(effect)
	}
	fmt.Fprintln(c.ErrOrStderr(), "warning: this "+effect)
	return nil
}

// confirmEffect returns an error unless the user accepts an effect, in a terminal or with --yes.
func confirmEffect(cmd *cobra.Command, yes bool, effect string) error {
	switch {
	case yes:
		return nil
	case !canAsk(cmd):
		return usageError{fmt.Errorf("this %s: pass --yes to confirm", effect)}
	case declines(cmd, "This "+effect+". Continue?"):
		return errors.New("canceled: nothing was changed")
	}
	return nil
}

// addJSON adds --output, and its short form --json.
func (c *clientCommand) addJSON(result any) *output {
	o := addOutput(c.Command, c.own.Flags, result)
	c.own.Flags.BoolVar(&o.json, "json", false, "the same as --output json")
	return o
}

// addEntryFormat adds --json to a command that prints entries.
func (c *clientCommand) addEntryFormat() (format func() client.Format) {
	json := c.own.Flags.Bool("json", false, "print JSON Lines on a terminal too")
	return func() client.Format {
		if *json || !isTerminal(c.OutOrStdout()) {
			return (*client.Entry).AppendJSON
		}
		return (*client.Entry).AppendText
	}
}

// operation is the body of a command that prints one result.
type operation func(ctx context.Context, a *admin.Admin, args []string) (fmt.Stringer, error)

// prints is like runs for an operation. result is a value of the type that it returns.
func (c *clientCommand) prints(result any, run operation, more ...config.FlagGroup) *cobra.Command {
	output := c.addJSON(result)
	return c.runs(func(args []string) error {
		return c.connected(func(s *client.Session) error {
			result, err := run(c.Context(), &admin.Admin{Session: s, Confirm: c.confirm, Caution: c.caution}, args)
			if err != nil {
				return err
			}
			return output.write(c.OutOrStdout(), result, result.String())
		})
	}, more...)
}

// parentCommand returns a command that only has subcommands.
func parentCommand(use, short string, subcommands ...*cobra.Command) *cobra.Command {
	cmd := &cobra.Command{Use: use, Short: short, Args: noArgs, RunE: showHelp}
	cmd.AddCommand(subcommands...)
	return cmd
}
