package schedule_test

import (
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/millrace-io/millrace/storage/vfs"
)

// Extra backups never displace scheduled ones, and are pruned together with the last scheduled backup before them.
func TestExtraBackupsDoNotCount(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newBackupDir(t, vfs.NewMem())
		s, _ := f.start(t, "a", &node{lively: true}, 2)
		extra := func(at string) string { return strings.Replace(first, "000000Z", at+"Z-extra", 1) }
		for range 3 {
			time.Sleep(time.Hour)
			s.Extra()
			synctest.Wait()
		}
		f.has(t, first, extra("010000"), extra("020000"), extra("030000"))
		time.Sleep(4 * time.Hour)
		s.Extra()
		synctest.Wait()
		f.has(t, first, extra("010000"), extra("020000"), extra("030000"), second, extra("070000"))
		time.Sleep(every)
		f.has(t, second, extra("070000"), third)
	})
}
