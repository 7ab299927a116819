package main

import (
	"errors"
	"fmt"
	"io"
	"os"
	"strings"

	"github.com/spf13/pflag"

	"github.com/millrace-io/millrace/internal/nearest"
	"github.com/millrace-io/millrace/internal/redact"
	"github.com/millrace-io/millrace/internal/release"
	"github.com/millrace-io/millrace/internal/textfile"
	"github.com/millrace-io/millrace/messaging/bridge/routes"
)

func main() { os.Exit(run(os.Args[1:], os.Stdout, os.Stderr)) }

// Exit codes, as in millrace.
const (
	exitFailed = 1
	exitUsage  = 64
)

const about = `Forward messages between Millrace, Redis, Kafka, NATS, JetStream and RabbitMQ, along the routes in a
configuration file. The bridge runs until SIGTERM, and reloads the file on SIGHUP.

The file format is described in cmd/millrace-bridge/README.md, which is in the source tree and the release
tarball. The packages install it as /usr/share/doc/millrace/cmd/millrace-bridge/README.md.

Usage:
  millrace-bridge --config routes.yaml

`

// options are the flags of the program.
type options struct {
	config, httpAddr string
	check            bool
}

// run executes the command line args and returns the exit code.
func run(args []string, stdout, stderr io.Writer) int {
	fail := func(code int, err error) int {
		for line := range strings.SplitSeq(redact.Message(err.Error(), args), "\n") {
			fmt.Fprintln(stderr, "millrace-bridge:", redact.Text(line))
		}
		return code
	}
	var o options
	flags := pflag.NewFlagSet("millrace-bridge", pflag.ContinueOnError)
	flags.SortFlags = false
	flags.Usage = func() {}
	flags.StringVar(&o.config, "config", "", "Configuration `file` that defines the connections and routes")
	flags.BoolVar(&o.check, "check", false, "Validate the configuration file, print its routes and exit, without connecting to anything")
	flags.StringVar(&o.httpAddr, "http-addr", "", "Listen `address` for /metrics, /readyz and /healthz, such as 127.0.0.1:8380 (default: disabled)")
	version := flags.Bool("version", false, "Print the version")
	err := flags.ParseAll(args, func(f *pflag.Flag, value string) error {
		if f.Changed && f.Value.String() != value {
			fmt.Fprintf(stderr, "warning: --%s is given more than once: only its last value applies\n", f.Name)
		}
		return flags.Set(f.Name, value)
	})
	switch {
	case errors.Is(err, pflag.ErrHelp):
		fmt.Fprint(stdout, about, "Flags:\n", flags.FlagUsagesWrapped(110))
		return 0
	case err != nil:
		return fail(exitUsage, suggestFlag(flags, err))
	case *version:
		fmt.Fprintln(stdout, "millrace-bridge", release.Version)
		return 0
	case flags.NArg() > 0:
		return fail(exitUsage, fmt.Errorf("unexpected argument %q: specify the configuration file with --config", flags.Arg(0)))
	case o.config == "":
		return fail(exitUsage, errors.New("--config is required: specify the file that defines the routes"))
	}
	all, err := read(o.config)
	if err != nil {
		return fail(exitUsage, err)
	}
	if o.check {
		show(stdout, all)
		return 0
	}
	if err := serve(o, all, stderr); err != nil {
		return fail(exitFailed, err)
	}
	return 0
}

// suggestFlag adds the closest flag name to an unknown-flag error.
func suggestFlag(flags *pflag.FlagSet, err error) error {
	unknown := new(pflag.NotExistError)
	if !errors.As(err, &unknown) {
		return err
	}
	var names []string
	flags.VisitAll(func(f *pflag.Flag) { names = append(names, f.Name) })
	if near := nearest.Name(unknown.GetSpecifiedName(), names); near != "" {
		return fmt.Errorf("%w: did you mean --%s?", err, near)
	}
	return err
}

func read(path string) ([]*routes.Route, error) {
	text, err := textfile.Read(path)
	if err != nil {
		return nil, err
	}
	return routes.Read(path, text, os.LookupEnv)
}

// show prints a summary of the routes, for --check.
func show(out io.Writer, all []*routes.Route) {
	for _, r := range all {
		fmt.Fprintf(out, "%s: from %s (%s) to %s\n", r.Name, r.From.Name, strings.Join(r.Topics, ", "), r.To.Name)
	}
	fmt.Fprintln(out, "The configuration is valid.")
}
