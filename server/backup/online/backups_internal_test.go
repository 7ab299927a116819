package online

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/millrace-io/millrace/internal/pacer"
)

// slowSections takes a millisecond for each section.
type slowSections struct{}

func (slowSections) Section(uint8, []byte) error {
	time.Sleep(time.Millisecond)
	return nil
}

func TestBackupPauses(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		hurry := false
		took := func(p *pace) time.Duration {
			began := time.Now()
			w := p.of(slowSections{})
			for range 8 {
				_ = w.Section(1, make([]byte, paceStep/2))
			}
			return time.Since(began)
		}
		p := &pace{pacer: pacer.New(time.Now)}
		p.pacer.WatchScarcity(func() bool { return hurry })
		p.pacer.NoteWrites(2)
		if d := took(p); d != 8*4*time.Millisecond {
			t.Errorf("8 ms of work take %v", d)
		}
		hurry = true
		if d := took(p); d != 8*time.Millisecond {
			t.Errorf("without memory for pauses 8 ms of work take %v", d)
		}
		fast := &pace{pacer: pacer.New(time.Now)}
		defer fast.pacer.Hurry(pacer.Backups)()
		fast.pacer.NoteWrites(2)
		if d, counted := took(fast), fast.pacer.Usage()[pacer.Backups].Worked; d != 8*time.Millisecond || counted != d {
			t.Errorf("in a fast backup, 8 ms of work take %v, and count as %v", d, counted)
		}
	})
}
