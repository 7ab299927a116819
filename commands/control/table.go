package control

import (
	"slices"
	"sync"

	"github.com/millrace-io/millrace/commands"
)

// list returns the commands of this package, in the order of the documentation.
func list() []*Command {
	return []*Command{
		// Connections, and what clients first ask the server.
		&auth,
		&client,
		&config,
		&echo,
		&hello,
		&info,
		&ping,
		&quit,
		&reset,
		&selectDB,
		&timeNow,

		// The server.
		&aclContainer,
		&bgRewriteAOF,
		&bgSave,
		&debugging,
		&failover,
		&lastSave,
		&latency,
		&lolwut,
		&memory,
		&module,
		&monitor,
		&psync,
		&replconf,
		&replicaOf,
		&role,
		&save,
		&shutdown,
		&slaveOf,
		&slowlog,
		&syncFile,

		// Clusters.
		&asking,
		&cluster,
		&millrace,
		&readOnlyMode,
		&readWriteMode,
		&waitAOF,
		&waitReplicas,

		// Pub/sub.
		&psubscribe,
		&publish,
		&pubSub,
		&punsubscribe,
		&spublish,
		&ssubscribe,
		&subscribe,
		&sunsubscribe,
		&unsubscribe,
	}
}

// NewTable returns the table of all commands, also of those in package commands. All nodes of a process share it, as it never
// changes.
func NewTable() *commands.Table { return sharedTable() }

var sharedTable = sync.OnceValue(func() *commands.Table {
	return commands.NewTableOf(slices.Concat(list(), commands.List()))
})
