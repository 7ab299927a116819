package control

import (
	"slices"
	"sync"

	"github.com/millrace-io/millrace/commands"
	"github.com/millrace-io/millrace/commands/datatypes"
)

// list returns the commands of this package, in the order of the documentation.
func list() []*Command {
	return []*Command{
		// Connections and client handshakes.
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

// NewTable returns the table of all commands, including those in packages commands and datatypes. The table is immutable, so all
// nodes in a process share it.
func NewTable() *commands.Table { return sharedTable() }

var sharedTable = sync.OnceValue(func() *commands.Table {
	return commands.NewTableOf(slices.Concat(list(), commands.List(datatypes.List())))
})
