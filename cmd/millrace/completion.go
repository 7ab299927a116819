package main

import (
	"context"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/millrace-io/millrace/cmd/millrace/admin"
	"github.com/millrace-io/millrace/cmd/millrace/client"
	"github.com/millrace-io/millrace/internal/display"
)

// completeArgument offers names for the arguments that Use calls stream, group and workflow.
func (c *clientCommand) completeArgument(cmd *cobra.Command, args []string, prefix string) ([]string, cobra.ShellCompDirective) {
	words := append(strings.Fields(c.Use)[1:], "")
	switch words[min(len(args), len(words)-1)] {
	case "group":
		return c.completeGroup(cmd, args, prefix)
	case "workflow", "[workflow]":
		return c.offer(prefix, func(ctx context.Context, a *admin.Admin) ([]string, error) { return a.WorkflowIDs(ctx, args[0]) })
	case "stream":
		return c.offer(prefix, func(ctx context.Context, a *admin.Admin) ([]string, error) {
			literal := prefix[:strings.IndexAny(prefix+"*", `*?[\`)]
			return a.StreamNames(ctx, literal+"*")
		})
	}
	return nil, cobra.ShellCompDirectiveNoFileComp
}

func (c *clientCommand) completeGroup(_ *cobra.Command, args []string, prefix string) ([]string, cobra.ShellCompDirective) {
	return c.offer(prefix, func(ctx context.Context, a *admin.Admin) (names []string, _ error) {
		s, err := a.StreamInfo(ctx, append(args, "")[0])
		for _, g := range s.Groups {
			names = append(names, string(g.Name))
		}
		return names, err
	})
}

// offer returns the printable names that begin with prefix. It never prompts, and reports no error.
func (c *clientCommand) offer(prefix string, list func(context.Context, *admin.Admin) ([]string, error)) (names []string, _ cobra.ShellCompDirective) {
	c.to.wait = 2 * time.Second
	ctx, cancel := context.WithTimeout(context.Background(), c.to.wait)
	defer cancel()
	c.SetContext(ctx)
	c.SetIn(strings.NewReader(""))
	_ = c.connected(func(s *client.Session) (err error) {
		names, err = list(ctx, &admin.Admin{Session: s})
		return err
	})
	return slices.DeleteFunc(names, func(name string) bool {
		// Bash expands the words that it is offered.
		return !strings.HasPrefix(name, prefix) || display.Text(name).String() != name || strings.ContainsAny(name, "$`()")
	}), cobra.ShellCompDirectiveNoFileComp
}
