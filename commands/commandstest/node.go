package commandstest

import (
	"errors"
	"path"
	"slices"
	"strings"
	"time"

	"github.com/millrace-io/millrace/commands"
	"github.com/millrace-io/millrace/commands/control"
	"github.com/millrace-io/millrace/internal/clients/pubsub"
	"github.com/millrace-io/millrace/internal/state/keyspace"
	"github.com/millrace-io/millrace/internal/stats"
)

// coreNode is the fake commands.Node of a Core, the in-process test target.
type coreNode struct {
	config coreConfig
	pubsub *pubsub.Registry
	slow   coreSlowLog
	denied commands.ACLLog
	users  *commands.Users
	// cluster is nil for a standalone node.
	cluster commands.Cluster
}

var _ commands.Node = (*coreNode)(nil)

func newCoreNode() *coreNode {
	n := &coreNode{pubsub: pubsub.New(), users: commands.NewUsers(control.NewTable())}
	n.config = coreConfig{password: func(text string) error { return n.users.ChangePassword(text, n.LogUsers) }, pairs: [][2]string{
		{"databases", "16"}, {"maxmemory", "0"}, {"requirepass", ""}, {"timeout", "0"}, {"tcp-keepalive", "300"},
	}}
	return n
}

func (n *coreNode) Config() commands.Config { return &n.config }
func (n *coreNode) Users() *commands.Users  { return n.users }
func (n *coreNode) Databases() int          { return 16 }
func (n *coreNode) RedisVersion() string    { return "7.4.0" }

// LogUsers applies the changes immediately, because a Core has no log.
func (n *coreNode) LogUsers(changes ...commands.UserChange) error {
	for _, c := range changes {
		n.users.Put(c.Name, c.Rules)
	}
	return nil
}

// EachClient calls fn for no client: a Core has no list of its connections.
func (n *coreNode) EachClient(func(commands.ClientInfo)) {}

// PubSub returns the registry of the Core, which has one subscriber.
func (n *coreNode) PubSub() *pubsub.Registry { return n.pubsub }

// HasClient reports true only for the Core's single connection.
func (n *coreNode) HasClient(id uint64) bool { return id == 1 }

// Pause is a no-op, because the caller is the only client.
func (n *coreNode) Pause(_ time.Time, _ bool, done func()) { done() }

// Unpause does nothing: no pause is running.
func (n *coreNode) Unpause() {}

// EndScripts never finds a running script, because a Core runs one command at a time.
func (n *coreNode) EndScripts() (ended, logged bool) { return false, false }

// Unblock finds no client: no command waits in a Core.
func (n *coreNode) Unblock(_ uint64, _ bool, done func(bool)) { done(false) }

func (n *coreNode) Cluster() commands.Cluster { return n.cluster }

// Stats returns minimal statistics, because a Core has no clients, log or snapshots.
func (n *coreNode) Stats(stats.Kinds) *stats.Node {
	return &stats.Node{
		Server:      stats.Server{RedisVersion: n.RedisVersion(), RunID: strings.Repeat("0", 40), Clustered: n.cluster != nil},
		Snapshots:   stats.Snapshots{Last: time.UnixMilli(CoreTime)},
		Replication: control.ReplicationStats(n.cluster),
		Cluster:     control.ClusterStats(n.cluster),
	}
}

// coreConfig has a few settings.
type coreConfig struct {
	pairs    [][2]string
	password func(string) error // changes requirepass
}

// Match implements commands.Config. It returns an exact name as the client wrote it.
func (c *coreConfig) Match(pattern string) (found [][2]string) {
	for _, p := range c.pairs {
		if ok, _ := path.Match(strings.ToLower(pattern), p[0]); !ok {
			continue
		}
		if strings.EqualFold(pattern, p[0]) {
			p[0] = pattern
		}
		found = append(found, p)
	}
	return found
}

// Knows implements commands.Config.
func (c *coreConfig) Knows(name string) (known, secret bool) {
	return slices.ContainsFunc(c.pairs, func(p [2]string) bool { return strings.EqualFold(name, p[0]) }), strings.EqualFold(name, "requirepass")
}

// Set implements commands.Config.
func (c *coreConfig) Set(pairs [][2]string) error {
	changed := slices.Clone(c.pairs)
	var seen []string
	for _, p := range pairs {
		i := slices.IndexFunc(changed, func(q [2]string) bool { return strings.EqualFold(p[0], q[0]) })
		switch {
		case i < 0:
			return errors.New("ERR Unknown option or number of arguments for CONFIG SET - '" + p[0] + "'")
		case slices.Contains(seen, changed[i][0]):
			return setFailed(p[0], "duplicate parameter")
		case changed[i][0] == "databases":
			return setFailed(p[0], "can't set immutable config")
		}
		seen = append(seen, changed[i][0])
		if changed[i][0] == "requirepass" {
			if err := c.password(p[1]); err != nil {
				return err
			}
		}
		changed[i][1] = p[1]
	}
	c.pairs = changed
	return nil
}

func setFailed(name, reason string) error {
	return errors.New("ERR CONFIG SET failed (possibly related to argument '" + name + "') - " + reason)
}

// Rewrite implements commands.Config. It fails, as there is no file.
func (c *coreConfig) Rewrite() error {
	return errors.New("ERR The server is running without a config file")
}

// ResetStat implements commands.Config.
func (c *coreConfig) ResetStat() {}

// Modes returns modes that cannot change, because a Core has no log.
func (n *coreNode) Modes() commands.Modes { return fixedModes{} }

type fixedModes struct{}

func (fixedModes) Sharding() *keyspace.Sharding { return nil }
func (fixedModes) Change(int, bool) error       { return errFixed }
