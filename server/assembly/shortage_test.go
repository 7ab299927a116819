package assembly

import (
	"fmt"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/millrace-io/millrace/server/servertest"
	"github.com/millrace-io/millrace/storage/vfs"
)

func TestCommandsWaitDuringAShortageAndReportNoDamage(t *testing.T) {
	const (
		read      = "XRANGE s 1-1 1-1"
		groupRead = "XREADGROUP GROUP g c COUNT 1 STREAMS s >"
		script    = "EVAL redis.call('XADD','s','*','f','v')return(redis.call('XRANGE','s','1-1','1-1')) 1 s"
	)
	first := servertest.ValueOf(1)
	for _, row := range []struct {
		op            vfs.OpKind
		err           syscall.Errno
		command, want string
	}{
		{vfs.OpOpen, syscall.EMFILE, read, first},
		{vfs.OpOpen, syscall.EMFILE, groupRead, first},
		{vfs.OpOpen, syscall.ENFILE, script, first},
		{vfs.OpRead, syscall.ENOMEM, read, first},
		{vfs.OpRead, syscall.ENOMEM, script, first},
		{vfs.OpCreate, syscall.EMFILE, "SAVE", "OK"},
		{vfs.OpSyncDir, syscall.EMFILE, "SAVE", "OK"},
	} {
		t.Run(fmt.Sprint(row.op, ", ", strings.Fields(row.command)[0]), func(t *testing.T) {
			t.Parallel()
			var armed, met, over atomic.Bool
			disk := vfs.WithFaults(packed(t), func(op vfs.Op) error {
				if op.Kind != row.op || !armed.Load() || over.Load() {
					return nil
				}
				if !met.Swap(true) {
					time.AfterFunc(300*time.Millisecond, func() { over.Store(true) })
				}
				return row.err
			})
			c := dial(t, start(t, disk, servertest.ByHand))
			armed.Store(true)
			if reply := fmt.Sprint(c.Do(t, row.command)); !strings.Contains(reply, row.want) {
				t.Errorf("got %.200s", reply)
			}
			if !met.Load() {
				t.Error("the command has not met the shortage")
			}
			c.Expect(t, "SET k v\nINFO persistence => pack_damaged:0")
		})
	}
}
