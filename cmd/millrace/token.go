package main

import (
	"errors"
	"fmt"
	"time"

	"github.com/spf13/cobra"

	"github.com/millrace-io/millrace/server/config"
	"github.com/millrace-io/millrace/server/web/readtoken"
)

func newToken() *cobra.Command {
	cmd := &cobra.Command{
		Use:   "token",
		Short: "Sign a token that lets a browser read some streams",
		Long: "Print a read token: a JWT that permits the API calls Read and Follow on the given streams until it expires.\n" +
			"It is signed with http-token-key, from the flag, the environment or the configuration file. No node is contacted.",
		Example: "  millrace token --stream orders --config /etc/millrace/millrace.yaml\n  millrace token --prefix chat:ann: --ttl 15m",
		Args:    noArgs,
	}
	var scope readtoken.Scope
	ttl := time.Hour
	own := newFlagGroup("Token")
	own.Flags.StringArrayVar(&scope.Streams, "stream", nil, "permit the stream with this `name`; can be repeated")
	own.Flags.StringArrayVar(&scope.Prefixes, "prefix", nil, "permit the streams whose names begin with this literal `text`; can be repeated")
	own.Flags.Var(lengthFlag(&ttl), "ttl", "how long the token is valid")
	addFlags(cmd, append([]config.FlagGroup{own}, config.Flags("http-token-key")...))
	cmd.RunE = func(cmd *cobra.Command, _ []string) error {
		c, err := settings(cmd)
		switch {
		case err != nil:
			return err
		case len(scope.Streams)+len(scope.Prefixes) == 0:
			return usageError{errors.New("--stream or --prefix is required")}
		case c.HTTPTokenKey == "":
			return usageError{errors.New("http-token-key is not set: set MILLRACE_HTTP_TOKEN_KEY, or pass the node's configuration file with --config")}
		}
		token, err := readtoken.Sign(c.HTTPTokenKey, scope, time.Now().Add(ttl))
		if err != nil {
			return usageError{err}
		}
		_, err = fmt.Fprintln(cmd.OutOrStdout(), token)
		return err
	}
	return cmd
}
