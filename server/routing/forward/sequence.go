package forward

import (
	"github.com/millrace-io/millrace/commands"
	"github.com/millrace-io/millrace/replication"
)

// keepForwardable ends a sequence before the first unit that needs a local replica. The replies of
// a forwarded sequence arrive together, and its cache invalidations follow one of them.
func keepForwardable(r *replication.Request) {
	client := r.Exec[0].Client
	r.KeepWhile(func(unit []*replication.Request) bool {
		return unit[0].Client == client && (!unit[0].Step.Has(replication.Detaches) || isShortRead(unit[0]))
	})
	for _, c := range r.Exec {
		if c.Step.Has(replication.Detaches) {
			c.InExec = true
		}
	}
}

func isShortRead(r *replication.Request) bool {
	cmd := r.Op.(*commands.Command)
	return cmd.Class == commands.Read && cmd.Flags&commands.Fast != 0
}
