package forward

import (
	"github.com/millrace-io/millrace/commands"
	"github.com/millrace-io/millrace/replication"
)

// keepForwardable ends a sequence before the first unit that needs a local replica. The replies of
// a forwarded sequence arrive together, and its cache invalidations follow one of them. It reports
// whether any unit remains.
func keepForwardable(r *replication.Request) bool {
	client := r.Exec[0].Client
	r.KeepWhile(func(unit []*replication.Request) bool {
		return unit[0].Client == client && (!unit[0].Step.Has(replication.Detaches) || isShortRead(unit[0]))
	})
	for _, c := range r.Exec {
		if c.Step.Has(replication.Detaches) {
			c.InExec = true
		}
	}
	return len(r.Exec) > 0
}

// returnSequence answers a sequence without commands, so that its session submits them one by one.
func (cl *Client) returnSequence(r *replication.Request) {
	r.To.Fill(replication.Elsewhere, nil)
	cl.Front.Flush()
}

func isShortRead(r *replication.Request) bool {
	cmd := r.Op.(*commands.Command)
	return cmd.Class == commands.Read && cmd.Flags&commands.Fast != 0
}
