package resp

import (
	"errors"

	"github.com/millrace-io/millrace/commands"
)

// SetWaiting makes the server serve only commands that need no partition, like a Redis replica that has lost its master. Other
// commands fail with -LOADING and the text that why returns. A nil why restores normal operation.
func (srv *Server) SetWaiting(why func() string) {
	if why == nil {
		srv.waits.Store(nil)
		return
	}
	srv.waits.Store(&why)
}

// refusedWaiting returns the LOADING error if SetWaiting prevents the command from running.
func (srv *Server) refusedWaiting(cmd *commands.Command) error {
	why := srv.waits.Load()
	if why == nil || cmd.Flags&commands.Stale != 0 && !cmd.NeedsPartition() {
		return nil
	}
	return errors.New("LOADING " + (*why)())
}
