package main

import (
	"errors"
	"fmt"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/millrace-io/millrace/internal/nearest"
	"github.com/millrace-io/millrace/server/assembly"
	"github.com/millrace-io/millrace/server/config"
)

// Exit codes, for supervisors. docs/reference/settings.md lists those after which the node should be restarted. Go uses 2 for a crash,
// and 128 and above are reserved for signals.
const (
	exitFailed  = 1
	exitUsage   = 64 // this and the following codes are the closest matches in sysexits.h
	exitDamaged = 65
	exitStalled = 74
	exitAddress = 75
	exitRefused = 77
	exitRemoved = 78
)

// usageError is an error in the command line or the settings.
type usageError struct{ error }

func (e usageError) Unwrap() error { return e.error }

// reportError is a failed check whose text has one finding per line. It is printed with its line breaks.
type reportError string

func (e reportError) Error() string { return string(e) }

// waitOutcome is the error of a wait that has ended without success.
type waitOutcome interface {
	error
	exitCode() int
}

func exitCode(err error) int {
	var usage usageError
	var setting *config.Error
	if errors.As(err, &usage) || errors.As(err, &setting) {
		return exitUsage
	}
	if outcome, ok := errors.AsType[waitOutcome](err); ok {
		return outcome.exitCode()
	}
	switch assembly.EndingOf(err) {
	case assembly.Removed:
		return exitRemoved
	case assembly.Refused:
		return exitRefused
	case assembly.AddressTaken:
		return exitAddress
	case assembly.DiskStalled:
		return exitStalled
	case assembly.Damaged:
		return exitDamaged
	}
	return exitFailed
}

// flagError adds a hint to an unknown-flag error: the Millrace equivalent of a Redis flag, or the closest flag name.
func flagError(cmd *cobra.Command, err error) error {
	var unknown *pflag.NotExistError
	if !errors.As(err, &unknown) {
		return err
	}
	if here := config.OfRedis(unknown.GetSpecifiedName()); here != "" {
		if cmd.Name() == "serve" {
			here += ` ("millrace redis-server" accepts Redis flags)`
		}
		return fmt.Errorf("%w: %s", err, here)
	}
	var names []string
	cmd.Flags().VisitAll(func(f *pflag.Flag) { names = append(names, f.Name) })
	if near := nearest.Name(unknown.GetSpecifiedName(), names); near != "" {
		return fmt.Errorf("%w: did you mean --%s?", err, near)
	}
	return err
}

// settings loads the settings from the flags of cmd, the environment and the file.
func settings(cmd *cobra.Command) (*config.Config, error) {
	c, err := config.Load(cmd.Flags())
	if err != nil {
		return nil, usageError{err}
	}
	return c, nil
}

// oneLine returns the text of err without line breaks, so that an operator can find it with grep.
func oneLine(err error) string { return strings.Join(strings.Fields(err.Error()), " ") }

// wantArgs accepts between minArgs and maxArgs arguments.
func wantArgs(minArgs, maxArgs int) cobra.PositionalArgs {
	return func(cmd *cobra.Command, args []string) error {
		if len(args) >= minArgs && len(args) <= maxArgs {
			return nil
		}
		return usageError{fmt.Errorf("usage: %s (see %s --help)", cmd.UseLine(), cmd.CommandPath())}
	}
}

// noArgs accepts only flags and subcommands.
func noArgs(cmd *cobra.Command, args []string) error {
	if len(args) == 0 {
		return nil
	}
	if cmd.HasSubCommands() {
		return usageError{unknownCommand(cmd, args[0])}
	}
	return usageError{fmt.Errorf("unexpected argument %q (%s --help lists the flags)", args[0], cmd.CommandPath())}
}

// unknownCommand returns the error for a name that is not a subcommand of cmd.
func unknownCommand(cmd *cobra.Command, name string) error {
	var names []string
	for _, c := range cmd.Commands() {
		if c.IsAvailableCommand() {
			names = append(names, c.Name())
		}
	}
	near := nearest.Name(name, names)
	if near != "" {
		near = ": did you mean " + near + "?"
	}
	return fmt.Errorf("unknown command %q%s (%s --help lists the commands)", name, near, cmd.CommandPath())
}
