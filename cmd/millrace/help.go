package main

import (
	"fmt"
	"io"
	"os"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"
	"golang.org/x/term"

	"github.com/charmbracelet/x/ansi"

	"github.com/millrace-io/millrace/server/config"
)

const flagsNote = `Each node setting can be given as a flag, as an environment variable MILLRACE_NAME or as a key in the YAML
file, in that order of precedence. Size units: b, k, kb, m, mb, g, gb (k is 1000, kb is 1024). Time units:
ms, s, m, h, d, w. "millrace config sample" prints a file that describes all settings.
`

// addBuiltins adds cobra's built-in commands, help and completion. It makes them reject unknown subcommands like the other commands,
// and strips Markdown from their texts.
func addBuiltins(root *cobra.Command) {
	root.InitDefaultHelpCmd()
	root.InitDefaultCompletionCmd()
	for _, cmd := range root.Commands() {
		switch cmd.Name() {
		case "help":
			show := cmd.Run
			cmd.RunE = func(cmd *cobra.Command, args []string) error {
				if found, rest, _ := root.Find(args); found.HasSubCommands() && len(rest) > 0 {
					return usageError{unknownCommand(found, rest[0])}
				}
				show(cmd, args)
				return nil
			}
		case "completion":
			cmd.Args, cmd.RunE = noArgs, showHelp
			for _, shell := range cmd.Commands() {
				shell.Long = strings.ReplaceAll(shell.Long, "#### ", "")
			}
		}
	}
}

// groupOfFlag is the key of the flag annotation that holds the title of the flag's group.
const groupOfFlag = "millrace_group"

// addFlags adds flags to cmd, and a help text that shows them in their groups.
func addFlags(cmd *cobra.Command, groups []config.FlagGroup) {
	for _, group := range groups {
		group.Flags.VisitAll(func(f *pflag.Flag) { f.Annotations = map[string][]string{groupOfFlag: {group.Title}} })
		group.Flags.VisitAll(useCommonSpellings)
		cmd.Flags().AddFlagSet(group.Flags)
	}
	cmd.Flags().SortFlags = false
	cmd.SetUsageFunc(func(cmd *cobra.Command) error {
		w := cmd.OutOrStderr()
		fmt.Fprintf(w, "Usage:\n  %s\n", cmd.UseLine())
		if cmd.HasExample() {
			fmt.Fprintf(w, "\nExamples:\n%s\n", cmd.Example)
		}
		width := columns(os.Stdout) // w is a buffer of cobra
		for _, group := range groups {
			fmt.Fprintf(w, "\n%s:\n%s", group.Title, group.Flags.FlagUsagesWrapped(width))
		}
		if cmd.Flags().Lookup("config") == nil {
			return nil
		}
		_, err := fmt.Fprintf(w, "\n%s\n", ansi.Wordwrap(strings.Join(strings.Fields(flagsNote), " "), width-1, ""))
		return err
	})
}

func newFlagGroup(title string) config.FlagGroup {
	flags := pflag.NewFlagSet(title, pflag.ContinueOnError)
	flags.SortFlags = false
	return config.FlagGroup{Title: title, Flags: flags}
}

func isTerminal(w io.Writer) bool {
	f, ok := w.(*os.File) // in tests w is not a file
	return ok && term.IsTerminal(int(f.Fd()))
}

// columns returns the width for help texts.
func columns(w io.Writer) int {
	const usual = 110
	if f, ok := w.(*os.File); ok {
		if width, _, err := term.GetSize(int(f.Fd())); err == nil && width > 0 {
			return min(width, usual)
		}
	}
	return usual
}
