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
		Short: "Sign a token that lets a browser read some streams or jobs",
		Long: "Print a read token: a JWT that permits the API calls Read and Follow on the given streams until it expires.\n" +
			"With --job, it permits only reading the state, progress and result of those jobs.\n" +
			"It is signed with http-token-key, from the flag, the environment or the configuration file. No node is contacted.",
		Example: "  millrace token --stream orders --config /etc/millrace/millrace.yaml\n  millrace token --prefix chat:ann: --ttl 15m\n" +
			"  millrace token --stream exports --group workers --job 1797935215140-0",
		Args: noArgs,
	}
	var scope readtoken.Scope
	var group string
	var ids []string
	ttl := time.Hour
	own := newFlagGroup("Token")
	own.Flags.StringArrayVar(&scope.Streams, "stream", nil, "permit the stream with this `name`; can be repeated")
	own.Flags.StringArrayVar(&scope.Prefixes, "prefix", nil, "permit the streams whose names begin with this literal `text`; can be repeated")
	own.Flags.StringArrayVar(&ids, "job", nil, "permit only the job with this `ID` or schedule name instead of its stream; can be repeated")
	own.Flags.StringVar(&group, "group", "", "the `name` of the jobs' consumer group")
	own.Flags.Var(lengthFlag(&ttl), "ttl", "how long the token is valid")
	addFlags(cmd, append([]config.FlagGroup{own}, config.Flags("http-token-key")...))
	cmd.RunE = func(cmd *cobra.Command, _ []string) error {
		c, err := settings(cmd)
		switch {
		case err != nil:
			return err
		case len(ids) > 0 && (len(scope.Streams) != 1 || len(scope.Prefixes) > 0 || group == ""):
			return usageError{errors.New("--job needs one --stream and --group, and no --prefix")}
		case len(ids) == 0 && cmd.Flags().Changed("group"):
			return usageError{errors.New("--group needs --job")}
		case len(scope.Streams)+len(scope.Prefixes) == 0:
			return usageError{errors.New("--stream or --prefix is required")}
		case c.HTTPTokenKey == "":
			return usageError{errors.New("http-token-key is not set: set MILLRACE_HTTP_TOKEN_KEY, or pass the node's configuration file with --config")}
		}
		if len(ids) > 0 {
			scope = scopeOfJobs(scope.Streams[0], group, ids)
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

func scopeOfJobs(stream, group string, ids []string) (scope readtoken.Scope) {
	for _, id := range ids {
		scope.Jobs = append(scope.Jobs, readtoken.Job{Stream: stream, Group: group, ID: id})
	}
	return scope
}
