package main

import (
	"encoding/json"
	"fmt"
	"sync/atomic"

	"github.com/spf13/cobra"

	"github.com/millrace-io/millrace/cmd/millrace/top"
	"github.com/millrace-io/millrace/internal/redisconn"
	"github.com/millrace-io/millrace/server/observe/overview"
)

func newTop() *cobra.Command {
	cmd := &cobra.Command{
		Use:   "top",
		Short: "Show a live overview of a node or its cluster",
		Long: "Show health, warnings, metrics for the last hour, streams with their consumer groups, and nodes. The screen\n" +
			"refreshes every 2 seconds until you press q. If the output is not a terminal, the overview is printed once, as\n" +
			"with --once.",
		Example: "  millrace top\n  millrace top --once --addr 10.0.0.1:6379",
		Args:    noArgs,
	}
	show := newFlagGroup("Output")
	once := show.Flags.Bool("once", false, "print the overview once, as plain text, and exit")
	output := addOutput(cmd, show.Flags, overview.Report{})
	cmd = nodeCommand(cmd, func(connect dial, cmd *cobra.Command, _ []string) error {
		node := &overviewSource{connect: connect}
		defer node.close()
		r, err := node.fetch()
		if err != nil {
			return err
		}
		w := cmd.OutOrStdout()
		if *once || output.json || !isTerminal(w) {
			return output.write(w, r, top.Text(r, columns(w)))
		}
		return top.Run(r, node.fetch, w)
	}, show)
	wait := cmd.Flags().Lookup("wait")
	wait.DefValue = "5s" // with a longer timeout, stale metrics would look current
	_ = wait.Value.Set(wait.DefValue)
	return cmd
}

// overviewSource reads the overview of a node repeatedly. After a connection error, the next fetch
// connects and logs in again.
type overviewSource struct {
	connect dial
	idle    atomic.Pointer[redisconn.Conn] // atomic, because the user may quit during a fetch
}

func (s *overviewSource) fetch() (r *overview.Report, err error) {
	conn := s.idle.Swap(nil)
	if conn == nil {
		conn, err = s.connect()
		if err != nil {
			return nil, explainCallError(err, "overview", nil)
		}
	}
	r, err = readOverview(conn)
	if conn.Err() != nil || !s.idle.CompareAndSwap(nil, conn) {
		_ = conn.Close() // no writes are pending
	}
	return r, err
}

func (s *overviewSource) close() {
	if conn := s.idle.Swap(nil); conn != nil {
		_ = conn.Close() // no writes are pending
	}
}

func readOverview(c *redisconn.Conn) (*overview.Report, error) {
	text, err := callBytes(c, "overview")
	if err != nil {
		return nil, err
	}
	return parseOverview(text)
}

func parseOverview(text []byte) (*overview.Report, error) {
	r := new(overview.Report)
	if err := json.Unmarshal(text, r); err != nil {
		return nil, fmt.Errorf("parse the reply: %w", err)
	}
	return r, nil
}
