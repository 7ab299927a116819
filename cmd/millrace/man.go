package main

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/millrace-io/millrace/internal/release"
)

// newMan returns the hidden command that generates man pages for the OS packages.
func newMan() *cobra.Command {
	return &cobra.Command{
		Use:    "man directory",
		Short:  "Write a man page for each command to a directory",
		Hidden: true,
		Args:   wantArgs(1, 1),
		RunE:   func(cmd *cobra.Command, args []string) error { return writeManPages(cmd.Root(), args[0]) },
	}
}

func writeManPages(cmd *cobra.Command, dir string) error {
	if err := os.WriteFile(filepath.Join(dir, manName(cmd)+".1"), []byte(manPage(cmd)), 0o644); err != nil {
		return err
	}
	for _, sub := range manCommands(cmd) {
		if err := writeManPages(sub, dir); err != nil {
			return err
		}
	}
	return nil
}

// manCommands returns the subcommands of cmd that have a man page.
func manCommands(cmd *cobra.Command) (list []*cobra.Command) {
	for _, sub := range cmd.Commands() {
		if sub.IsAvailableCommand() {
			list = append(list, sub)
		}
	}
	return list
}

func manName(cmd *cobra.Command) string { return strings.ReplaceAll(cmd.CommandPath(), " ", "-") }

// manPage renders the help of a command in the format of man(7).
func manPage(cmd *cobra.Command) string {
	var b strings.Builder
	fmt.Fprintf(&b, ".TH %s 1 \"\" \"Millrace %s\" Millrace\n.SH NAME\n%s \\- %s\n", strings.ToUpper(manName(cmd)), release.Version, roff(manName(cmd)), roff(cmd.Short))
	below, use := manCommands(cmd), cmd.UseLine()
	if len(below) > 0 {
		use = cmd.CommandPath() + " command"
	}
	fmt.Fprintf(&b, ".SH SYNOPSIS\n.B %s\n", roff(use))
	if cmd.Long != "" {
		b.WriteString(".SH DESCRIPTION\n")
		manText(&b, cmd.Long)
	}
	if len(below) > 0 {
		b.WriteString(".SH COMMANDS\n")
		for _, sub := range below {
			fmt.Fprintf(&b, ".TP\n.BR %s (1)\n%s\n", roff(manName(sub)), roff(sub.Short))
		}
	}
	if cmd.HasExample() {
		fmt.Fprintf(&b, ".SH EXAMPLES\n.nf\n%s\n.fi\n", roff(cmd.Example))
	}
	manFlags(&b, cmd)
	b.WriteString(".SH SEE ALSO\nThe full manual is in /usr/share/doc/millrace/docs, if Millrace was installed from a package.\n")
	return b.String()
}

// manText writes paragraphs. A paragraph with indented lines, such as a list, keeps its line breaks.
func manText(b *strings.Builder, text string) {
	for part := range strings.SplitSeq(strings.TrimSpace(text), "\n\n") {
		if strings.Contains("\n"+part, "\n  ") || strings.Contains(part, "\t") {
			fmt.Fprintf(b, ".PP\n.nf\n%s\n.fi\n", roff(part))
		} else {
			fmt.Fprintf(b, ".PP\n%s\n", roff(part))
		}
	}
}

func manFlags(b *strings.Builder, cmd *cobra.Command) {
	if cmd.HasAvailableLocalFlags() {
		b.WriteString(".SH OPTIONS\n")
	}
	title := ""
	cmd.LocalFlags().VisitAll(func(f *pflag.Flag) {
		if f.Hidden {
			return
		}
		if group := f.Annotations[groupOfFlag]; len(group) > 0 && group[0] != title {
			title = group[0]
			fmt.Fprintf(b, ".SS %s\n", roff(title))
		}
		value, explained := pflag.UnquoteUsage(f)
		if f.DefValue != "" && value != "" {
			explained += " (default " + f.DefValue + ")"
		}
		fmt.Fprintf(b, ".TP\n.BI \\-\\-%s \" %s\"\n%s\n", roff(f.Name), roff(value), roff(explained))
	})
	if title != "" {
		b.WriteString(".SH SETTINGS\n")
		manText(b, flagsNote)
	}
}

// roff escapes the characters that are special in roff.
func roff(text string) string {
	text = strings.NewReplacer(`\`, `\e`, "-", `\-`, "\n.", "\n\\&.", "\n'", "\n\\&'").Replace(text)
	if strings.HasPrefix(text, ".") || strings.HasPrefix(text, "'") {
		return `\&` + text
	}
	return text
}
