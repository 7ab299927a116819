package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"slices"
	"strings"

	"github.com/redis/go-redis/v9"
	"github.com/spf13/cobra"

	"github.com/millrace-io/millrace/internal/errcode"
	"github.com/millrace-io/millrace/internal/redisconn"
	"github.com/millrace-io/millrace/server/config"
)

// newCluster returns the commands that manage a running cluster. Each one sends a MILLRACE subcommand to a node.
func newCluster() *cobra.Command {
	cmd := &cobra.Command{
		Use:   "cluster",
		Short: "Inspect and manage a cluster",
		Long:  "Inspect a cluster and manage its nodes and partitions, through any of its running nodes.\nA node-id can also be the address of the node.",
		Args:  noArgs,
		RunE:  showHelp,
	}
	cmd.AddCommand(newClusterStatus(), newClusterAdd(), newClusterRemove(), newClusterKeep(), newClusterTransfer(), newClusterRestart(), newClusterSnapshot(), newClusterUpgrade())
	cmd.AddCommand(newClusterSplit(), newClusterMerge(), newClusterCancel(), newClusterPlace(), newClusterPromote(), newClusterDemote(), newClusterSyncClock())
	return cmd
}

func newClusterAdd() *cobra.Command {
	return clusterCommand(&cobra.Command{
		Use:   "add host:port",
		Short: "Add a node to the cluster",
		Long: "Add a waiting node to the cluster. The address is the node's cluster-addr. The node must have been started\n" +
			"with an empty data directory and --join wait. A node that is started with --join and the address of a member\n" +
			"joins automatically, without this command.",
		Example: "  millrace cluster add 10.0.0.4:7379",
		Args:    wantArgs(1, 1),
	}, func(c *redisconn.Conn, cmd *cobra.Command, args []string) error {
		return manage(c, cmd, "node at "+args[0]+" was added", "add", args...)
	})
}

func newClusterRemove() *cobra.Command {
	return clusterCommand(&cobra.Command{
		Use:   "remove node-id",
		Short: "Remove a node from the cluster",
		Long: "Remove a node from the cluster, whether it is up or down. The node can never rejoin with the same ID, but it\n" +
			"can join as a new node with an empty data directory. The removal is rejected if the remaining nodes would have\n" +
			"no quorum.",
		Example: "  millrace cluster remove 5f1c22d07a9be431",
		Args:    wantArgs(1, 1),
	}, func(c *redisconn.Conn, cmd *cobra.Command, args []string) error {
		return manage(c, cmd, "node "+args[0]+" was removed", "remove", args...)
	})
}

func newClusterKeep() *cobra.Command {
	return clusterCommand(&cobra.Command{
		Use:   "keep node-id",
		Short: "Cancel the removal of a node",
		Long: "Cancel the removal of a node that has not left the cluster yet (millrace cluster status shows it as leaving).\n" +
			"The node then restarts and serves clients again.",
		Example: "  millrace cluster keep 5f1c22d07a9be431",
		Args:    wantArgs(1, 1),
	}, func(c *redisconn.Conn, cmd *cobra.Command, args []string) error {
		return manage(c, cmd, "removal of node "+args[0]+" was canceled", "keep", args...)
	})
}

func newClusterTransfer() *cobra.Command {
	return clusterCommand(&cobra.Command{
		Use:   "transfer [partition] [node-id]",
		Short: "Transfer partition leadership to another node",
		Long: "Transfer the leadership of a partition to a node, which must be up. Without a partition, transfer the\n" +
			"leadership of all partitions. Without a node-id, balance the leaders evenly across the nodes.",
		Example: "  millrace cluster transfer\n  millrace cluster transfer 1 5f1c22d07a9be431",
		Args:    wantArgs(0, 2),
	}, forwardTo("transfer", "leadership was transferred"))
}

func newClusterRestart() *cobra.Command {
	return clusterCommand(&cobra.Command{
		Use:   "restart [node-id]",
		Short: "Restart a node",
		Long: "Restart the node at --addr, or another node of its cluster. The node restarts with the binary and the\n" +
			"configuration file that are currently on disk. The restart is rejected if they are invalid, or if clients\n" +
			"could not write while the node is down. For a rolling restart, wait until millrace cluster status shows the\n" +
			"node as up before you restart the next one.",
		Example: "  millrace cluster restart --addr 10.0.0.2:6379",
		Args:    wantArgs(0, 1),
	}, forwardTo("restart", "restart requested: the node takes a snapshot, then restarts"))
}

func newClusterSnapshot() *cobra.Command {
	return clusterCommand(&cobra.Command{
		Use:     "snapshot [partition]",
		Short:   "Take a snapshot on one node",
		Long:    "Take a snapshot of one partition, or of all partitions, on the node at --addr, and wait until it is on disk.",
		Example: "  millrace cluster snapshot --addr 10.0.0.2:6379",
		Args:    wantArgs(0, 1),
	}, forwardTo("snapshot", "snapshot was taken"))
}

func newClusterUpgrade() *cobra.Command {
	return clusterCommand(&cobra.Command{
		Use:   "upgrade",
		Short: "Raise the feature level now, to finalize an upgrade",
		Long: "Raise the feature level to the highest one that all nodes support, which enables the features of the new\n" +
			"version. A cluster does this automatically one hour after all its nodes run the new version. Until the feature\n" +
			"level is raised, each node can be rolled back to the previous version.\n\n" +
			"A standalone node does it automatically after an hour of uninterrupted running.",
		Example: "  millrace cluster upgrade --addr 10.0.0.1:6379",
		Args:    noArgs,
	}, func(c *redisconn.Conn, cmd *cobra.Command, _ []string) error {
		// A node of an older version replies OK, as its own level is already in use. A standalone node has no status.
		if s, err := readClusterStatus(c); err == nil {
			if err := s.checkSameVersion(); err != nil {
				return err
			}
		}
		return manage(c, cmd, "the feature level is now the highest that all nodes support", "upgrade")
	})
}

// checkSameVersion returns an error if the queried node supports a lower feature level than another member.
func (s *clusterStatus) checkSameVersion() error {
	self := slices.IndexFunc(s.Nodes, func(n nodeStatus) bool { return n.Self })
	for _, n := range s.Nodes {
		if self >= 0 && n.State != "removed" && n.Knows > s.Nodes[self].Knows {
			older := s.Nodes[self]
			return fmt.Errorf("cannot raise the feature level to %d: node %s still runs version %s; upgrade it first", n.Knows, older.ID, older.Version)
		}
	}
	return nil
}

// forwardTo returns a command body that forwards its arguments to a MILLRACE subcommand, and prints done on success.
func forwardTo(name, done string) func(c *redisconn.Conn, cmd *cobra.Command, args []string) error {
	return func(c *redisconn.Conn, cmd *cobra.Command, args []string) error {
		return manage(c, cmd, done, name, args...)
	}
}

// manage sends a MILLRACE subcommand that replies OK, and prints done on success.
func manage(c *redisconn.Conn, cmd *cobra.Command, done, name string, args ...string) error {
	if strings.Contains(cmd.Use, "node-id") {
		var err error
		args, err = withNodeIDs(args, func() (*clusterStatus, error) { return readClusterStatus(c) })
		if err != nil {
			return err
		}
	}
	if err := call(c, name, args...).Err(); err != nil {
		return err
	}
	_, err := fmt.Fprintln(cmd.OutOrStdout(), done)
	return err
}

// clusterCommand adds the connection flags to cmd, and makes it call run with a connection to the node. own holds additional flags.
func clusterCommand(cmd *cobra.Command, run func(c *redisconn.Conn, cmd *cobra.Command, args []string) error, own ...config.FlagGroup) *cobra.Command {
	return nodeCommand(cmd, func(connect dial, cmd *cobra.Command, args []string) error {
		conn, err := connect()
		if err != nil {
			return err
		}
		defer conn.Close()
		return run(conn, cmd, args)
	}, own...)
}

// dial connects to the node named by the flags, and logs in.
type dial func() (*redisconn.Conn, error)

// nodeCommand is like clusterCommand, for a command that may connect several times.
func nodeCommand(cmd *cobra.Command, run func(connect dial, cmd *cobra.Command, args []string) error, own ...config.FlagGroup) *cobra.Command {
	var to connection
	addFlags(cmd, slices.Concat(own, []config.FlagGroup{to.flags()}, config.Flags("addr")))
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		c, err := settings(cmd)
		if err != nil {
			return err
		}
		if err := run(func() (*redisconn.Conn, error) { return to.dial(cmd, c) }, cmd, args); err != nil {
			return fmt.Errorf("node %s: %w", to.addr(cmd, c), err)
		}
		return nil
	}
	return cmd
}

// isReadOnly reports whether a MILLRACE subcommand is read-only.
func isReadOnly(name string, args []string) bool {
	return slices.Contains([]string{"backup", "checksplit", "level", "nodes", "overview"}, name) || name == "settings" && len(args) == 0
}

// call sends a MILLRACE subcommand and returns the reply. Only --wait limits its duration.
func call(c *redisconn.Conn, name string, args ...string) *redis.Cmd {
	reply := c.Do(context.Background(), subcommand(name, args)...)
	reply.SetErr(explainCallError(reply.Err(), name, args))
	return reply
}

// callBytes is like call for a bulk string reply, which it does not copy.
func callBytes(c *redisconn.Conn, name string, args ...string) ([]byte, error) {
	ctx := context.Background()
	reply := redis.NewStringCmd(ctx, subcommand(name, args)...)
	if err := c.Process(ctx, reply); err != nil {
		return nil, explainCallError(err, name, args)
	}
	return reply.Bytes()
}

func subcommand(name string, args []string) []any {
	words := []any{"MILLRACE", name}
	for _, a := range args {
		words = append(words, a)
	}
	return words
}

// explainCallError rewords the error of a MILLRACE subcommand for the operator. err may be nil.
func explainCallError(err error, name string, args []string) error {
	var network net.Error
	switch {
	case errcode.Is(err, errcode.UnknownCommand):
		return fmt.Errorf("the server is not a Millrace node with cluster support: %w", err)
	case errcode.Is(err, errcode.UnknownSubcommand):
		return errors.New("the node runs an older version that does not support this command")
	case redisconn.IsReply(err):
		return errors.New(strings.TrimPrefix(err.Error(), "ERR "))
	case err == io.EOF: // not errors.Is: a wrapped EOF from explainEOF has a better message
		return errors.New("the node closed the connection")
	case errors.As(err, &network) && network.Timeout() && isReadOnly(name, args): // nothing can have changed
		return errors.New("timed out waiting for a reply: the node is overloaded, or has not reached a quorum of its cluster since its start. " +
			"Raise --wait or try another node, and check that a majority of the nodes are up")
	case errors.As(err, &network) && network.Timeout():
		return errors.New("timed out waiting for a reply: the command may still take effect; check with millrace cluster status")
	}
	return err
}
