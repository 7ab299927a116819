package assembly

import (
	"strings"
	"time"

	"github.com/millrace-io/millrace/commands"
	"github.com/millrace-io/millrace/internal/clients/pubsub"
	"github.com/millrace-io/millrace/replication"
	"github.com/millrace-io/millrace/resp"
	"github.com/millrace-io/millrace/server/config"
	"github.com/millrace-io/millrace/server/observe/overview"
	"github.com/millrace-io/millrace/server/routing"
)

func (n *Node) frontOptions(c *config.Config) resp.Options {
	published := func(pubsub.Kind, []byte, []byte) {}
	if n.membership != nil {
		published = n.membership.Remote.Publish
	}
	return resp.Options{
		Listener: resp.ListenerKind(c.Listener), Loops: c.EventLoops, Limits: frontLimits(c), Memory: n.memory,
		TrackedKeys: int(c.TrackingTableMaxKeys), Unpaused: n.partitions.CheckMaintenance,
		Served: func(cmd *commands.Command, args [][]byte, by resp.Requester, took time.Duration) {
			n.diagnostics.RecordCommand(cmd, args, by, took)
		},
		Redirect: c.Redirects(), ScanLedOnly: c.RedirectScan == config.ScanNode, Published: published, Listen: n.outside.Listen,
		Allows: n.partitions.Allows, Unread: &n.memory.unread,
		Level: func() uint32 {
			lowest, _ := n.partitions.Levels()
			return lowest
		},
		CrossSlot: func(q *replication.Request) { recordCrossSlot(n, q) },
	}
}

func recordCrossSlot(n *Node, q *replication.Request) {
	sharding := n.partitions.Modes.Sharding()
	s := routing.SpanOf(sharding, q)
	if strings.Contains(s.Keys, overview.CrossSlotProbe) {
		return
	}
	e := overview.CrossSlotError{At: time.Now(), Command: s.Command, Database: s.DB, Keys: s.Keys, Remedy: overview.CrossSlotRemedies}
	if name := routing.CoversAll(sharding, q); name != "" {
		e.Keys, e.Remedy = "", name+" covers all partitions: send it outside the transaction."
	}
	n.diagnostics.CrossSlot.Record(n.logger, e)
}

func frontLimits(c *config.Config) resp.Limits {
	return resp.Limits{
		MaxClients:        c.MaxClients,
		ProtoMaxBulkLen:   c.ProtoMaxBulkLen,
		ClientQueryBuffer: c.ClientQueryBufferLimit,
		Output:            outputLimit(c.ClientOutputBufferLimit.Normal),
		PubSubOutput:      outputLimit(c.ClientOutputBufferLimit.PubSub),
		Memory:            c.ClientMemory(),
		Timeout:           c.Timeout,
		TCPKeepalive:      c.TCPKeepalive,
		ProtectedMode:     c.ProtectedMode,
		CertifiedUsers:    c.TLSAuthClientsUser == config.TLSUserCN,
		LegacyReplies:     c.LegacyClientReplies,
	}
}

func outputLimit(l config.BufferLimit) resp.OutputLimit {
	return resp.OutputLimit{Hard: l.Hard, Soft: l.Soft, SoftFor: time.Duration(l.Seconds) * time.Second}
}

// watchFrontConfig registers the callbacks that apply changes of the client settings.
func (n *Node) watchFrontConfig() {
	n.live.OnChange("maxclients", n.checkMaxClients)
	for _, name := range []string{
		"maxclients", "proto-max-bulk-len", "client-query-buffer-limit", "client-output-buffer-limit",
		"maxmemory-clients", "maxmemory", "timeout", "tcp-keepalive", "protected-mode", "tls-auth-clients-user",
		"legacy-client-replies",
	} {
		n.live.OnChange(name, func(c *config.Config) error {
			n.front.SetLimits(frontLimits(c))
			return nil
		})
	}
	n.live.OnChange("tracking-table-max-keys", func(c *config.Config) error {
		if n.front.Tracked().SetMax(int(c.TrackingTableMaxKeys)) {
			n.front.Flush()
		}
		return nil
	})
	n.live.OnResetStat(n.front.ResetStats)
}
