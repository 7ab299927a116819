package main

import (
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/millrace-io/millrace/internal/duration"
)

// useCommonSpellings makes a flag read numbers and durations as people write them, not as Go does.
func useCommonSpellings(f *pflag.Flag) {
	switch f.Value.Type() {
	case "int", "int64", "uint64":
		f.Value = decimalFlag{f.Value}
	case "duration":
		f.Value = durationFlag{f.Value}
		if f.DefValue == "0s" {
			f.DefValue = "0" // hides the default in the help text
		}
	}
}

// decimalFlag is an integer flag for which 010 is ten, not eight.
type decimalFlag struct{ pflag.Value }

var leadingZeros = regexp.MustCompile(`^0+(\d)`)

func (f decimalFlag) Set(text string) error {
	if f.Value.Set(leadingZeros.ReplaceAllString(text, "$1")) != nil {
		return errors.New("must be a whole number in the flag's range, without separators")
	}
	return nil
}

// durationFlag is a duration flag that is parsed like all other durations.
type durationFlag struct{ pflag.Value }

func (f durationFlag) Set(text string) error {
	d, err := duration.Parse(text)
	if errors.Is(err, duration.ErrSyntax) {
		return errors.New("must be a duration with a unit, such as 30s, 1.5h or 1d")
	}
	if err != nil {
		return err
	}
	return f.Value.Set(d.String())
}

// repeatedFlags is the key of the command annotation that lists the flags whose earlier values were overridden.
const repeatedFlags = "millrace_repeated"

// warnOfRepeats reports the single-valued flags that have several values in args. That is no error, because scripts
// append flags to override their defaults.
func warnOfRepeats(cmd *cobra.Command, args []string) {
	if cmd.DisableFlagParsing {
		return
	}
	var repeated []string
	last := map[string]string{}
	flags := pflag.NewFlagSet("", pflag.ContinueOnError)
	flags.AddFlagSet(cmd.Flags())
	_ = flags.ParseAll(args, func(f *pflag.Flag, value string) error { // cobra has accepted args
		_, isList := f.Value.(pflag.SliceValue)
		if earlier, ok := last[f.Name]; ok && earlier != value && !isList && !slices.Contains(repeated, f.Name) {
			repeated = append(repeated, f.Name)
		}
		last[f.Name] = value
		return nil
	})
	if cmd.Name() == "serve" { // its standard error is a structured log
		cmd.Annotations = map[string]string{repeatedFlags: strings.Join(repeated, " ")}
		return
	}
	for _, name := range repeated {
		fmt.Fprintf(cmd.ErrOrStderr(), "warning: --%s is given more than once: only its last value applies\n", name)
	}
}
