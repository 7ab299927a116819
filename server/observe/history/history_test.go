package history_test

import (
	"errors"
	"fmt"
	"math"
	"math/rand/v2"
	"os"
	"strings"
	"syscall"
	"testing"
	"time"

	"pgregory.net/rapid"

	"github.com/millrace-io/millrace/internal/display"
	"github.com/millrace-io/millrace/internal/stats"
	"github.com/millrace-io/millrace/internal/testing/suite"
	"github.com/millrace-io/millrace/server/observe/history"
	"github.com/millrace-io/millrace/storage/vfs"
)

var noon = time.Date(2026, 5, 4, 12, 0, 0, 0, time.UTC)

func at(minutes int) time.Time { return noon.Add(time.Duration(minutes) * time.Minute) }

// model is a naive history: all samples, by minute.
type model map[int]map[history.Series]float64

// step returns the expected step for the minutes [from, to). With byHour, each hour has equal weight.
func (mo model) step(s history.Series, from, to int, byHour bool) (want stats.Step) {
	total, count, hour, hours := 0.0, 0, 0.0, 0
	for m := from; m < to; m++ {
		if v, ok := mo[m][s]; ok {
			if !want.Known || v < want.Low {
				want.Low = v
			}
			want.High, want.Known = max(want.High, v), true
			total, count = total+v, count+1
		}
		if last := m+1 == to || (m+1)%60 == 0; byHour && last && count > 0 {
			hour, hours, total, count = hour+total/float64(count), hours+1, 0, 0
		}
	}
	if byHour {
		total, count = hour, hours
	}
	want.Mean = total / float64(max(count, 1))
	return want
}

func same(a, b stats.Step) bool {
	near := func(a, b float64) bool { return math.Abs(a-b) <= 0.006*max(a, b) }
	return a.Known == b.Known && near(a.Low, b.Low) && near(a.Mean, b.Mean) && near(a.High, b.High)
}

func TestHistoryAgainstATwin(t *testing.T) {
	suite.Heavy(t, suite.NoRace, "slow with -race, and runs on one goroutine")
	rapid.Check(t, func(t *rapid.T) {
		all := []history.Series{history.OfNode(history.Added), history.OfNode(history.Memory), history.OfStream(history.Bytes, 0, "a"), history.OfStream(history.Bytes, 1, "a"),
			history.OfGroup(history.Lag, 0, "a", "g"), history.OfGroup(history.Behind, 0, "a", "g")}
		disk, twin, now := vfs.NewMem(), model{}, 0
		h := history.Open(disk, "d")
		_ = h.Add(at(0), nil)
		for range rapid.IntRange(1, 12).Draw(t, "stretches") {
			if rapid.Bool().Draw(t, "restarts") {
				now += rapid.SampledFrom([]int{0, 1, 7, 59, 200}).Draw(t, "down")
				h = history.Open(disk, "d")
				_ = h.Add(at(now), nil)
			}
			for range rapid.IntRange(0, 100).Draw(t, "minutes") {
				var readings []history.Sample
				twin[now] = map[history.Series]float64{}
				for _, s := range all {
					if v := rapid.SampledFrom([]float64{-1, 0, 0.02, 7, 7, 7, 7000, 3e12}).Draw(t, "value"); v >= 0 {
						readings, twin[now][s] = append(readings, history.Sample{Series: s, Value: v}), v
					}
				}
				now++
				if err := h.Add(at(now), readings); err != nil {
					t.Fatal(err)
				}
			}
		}
		every := rapid.SampledFrom([]int{1, 2, 7, 60, 180}).Draw(t, "every")
		from := rapid.IntRange(-10, now/every).Draw(t, "from") * every
		span := history.Span{From: at(from), Every: time.Duration(every) * time.Minute, Steps: rapid.IntRange(1, 100).Draw(t, "steps")}
		for i, c := range h.Query(span, all...) {
			for j, got := range c.Steps {
				begin := from + j*every
				if want := twin.step(all[i], begin, begin+every, every >= 60); !same(got, want) {
					t.Errorf("series %d, %d minutes from %d on: %+v, want %+v", i, every, begin, got, want)
				}
			}
		}
	})
}

// fill adds minutes with a single metric, whose value is 1 in the first minute, 2 in the next, and so on.
func fill(t *testing.T, h *history.History, from, to int) {
	t.Helper()
	_ = h.Add(at(from), nil)
	for m := from; m < to; m++ {
		if err := h.Add(at(m+1), []history.Sample{{Series: history.OfNode(history.Clients), Value: float64(m + 1)}}); err != nil {
			t.Fatal(err)
		}
	}
}

func clients(h *history.History, from, every, steps int) []stats.Step {
	return h.Query(history.Span{From: at(from), Every: time.Duration(every) * time.Minute, Steps: steps}, history.OfNode(history.Clients))[0].Steps
}

func TestDamageCostsOnlyWhatIsDamaged(t *testing.T) {
	suite.Heavy(t, suite.NoRace, "slow with -race, and runs on one goroutine")
	for seed := range uint64(200) {
		rng := rand.New(rand.NewPCG(seed, 0))
		disk := vfs.NewMem()
		fill(t, history.Open(disk, "d"), 0, 59)
		fill(t, history.Open(disk, "d"), 59, 119)
		f, err := disk.OpenFile("d/node-minutes-000001", os.O_RDWR, 0)
		if err != nil {
			t.Fatal(err)
		}
		size, _ := f.Size()
		hit := rng.Int64N(size)
		if seed%2 == 0 {
			_ = f.Truncate(hit)
		} else {
			_, _ = f.WriteAt([]byte{byte(rng.Int())}, hit)
		}
		if e := history.Examine(disk, "d"); e.Files != 2 || seed%2 == 1 && e.Damaged > 100 {
			t.Errorf("seed %d: %+v", seed, e)
		}
		h := history.Open(disk, "d")
		fill(t, h, 119, 121)
		missing := 0
		for m, s := range clients(h, 0, 1, 121) {
			if !s.Known {
				missing++
			} else if want := float64(m + 1); !same(s, stats.Step{Low: want, Mean: want, High: want, Known: true}) {
				t.Errorf("seed %d: minute %d has %+v", seed, m, s)
			}
		}
		if seed%2 == 1 && missing > 60 || !clients(h, 120, 1, 1)[0].Known {
			t.Errorf("seed %d: %d minutes are missing", seed, missing)
		}
	}
}

func TestAYearIsKeptAndNoMore(t *testing.T) {
	suite.Heavy(t, suite.NoRace, "slow with -race, and runs on one goroutine")
	disk := vfs.NewMem()
	h := history.Open(disk, "d")
	const days = 440
	for hour := range days * 24 { // one minute of each hour is enough
		fill(t, h, hour*60, hour*60+1)
	}
	known := 0
	for _, s := range clients(h, 0, 24*60, days) {
		if s.Known {
			known++
		}
	}
	if known < 365 || known > 430 {
		t.Errorf("%d days are kept", known)
	}
	if names, _ := disk.ReadDir("d"); len(names) > 2*(5+14)+2 {
		t.Errorf("%d files", len(names))
	}
}

// The size is bounded however many streams are created and deleted, and whatever their values.
func TestDirectoryIsBounded(t *testing.T) {
	suite.Heavy(t, suite.Trials, "writes 900,000 samples; TestAYearIsKeptAndNoMore also removes old files")
	disk := vfs.NewMem()
	h := history.Open(disk, "d")
	rng := rand.New(rand.NewPCG(1, 1))
	readings := make([]history.Sample, 20_000)
	for m := range 45 {
		for i := range readings {
			readings[i] = history.Sample{Series: history.Series(rng.Uint64() | 1<<8), Value: rng.Float64() * 1e9}
		}
		if err := h.Add(at(m*60), readings); err != nil {
			t.Fatal(err)
		}
	}
	if used := disk.Used(); used > 40<<20 {
		t.Errorf("%d bytes", used)
	}
}

func TestClockThatJumpsMakesNoNonsense(t *testing.T) {
	disk := vfs.NewMem()
	h := history.Open(disk, "d")
	fill(t, h, 0, 90)
	fill(t, h, 20*365*24*60, 20*365*24*60+90) // 20 years ahead
	fill(t, h, 80, 200)                       // and back
	h = history.Open(disk, "d")
	for m, s := range clients(h, 0, 1, 200) {
		if want := float64(m + 1); !same(s, stats.Step{Low: want, Mean: want, High: want, Known: true}) {
			t.Errorf("minute %d has %+v", m, s)
		}
	}
	for hour, s := range clients(h, 0, 60, 5) {
		if !s.Known != (hour == 4) || s.Known && (s.Low < float64(hour*60) || s.High > float64(hour*60+61)) {
			t.Errorf("hour %d has %+v", hour, s)
		}
	}
	fill(t, history.Open(disk, "d"), -100*365*24*60, -100*365*24*60+2) // before 1970
}

func TestFullDiskCostsNothingThatWasThere(t *testing.T) {
	suite.Heavy(t, suite.NoRace, "slow with -race, and runs on one goroutine")
	disk := vfs.NewMem()
	full := false
	h := history.Open(vfs.WithFaults(disk, func(op vfs.Op) error {
		if full && op.Kind.Changes() {
			return &vfs.ShortWrite{N: 5, Err: syscall.ENOSPC}
		}
		return nil
	}), "d")
	fill(t, h, 0, 100)
	full = true
	for m := 100; m < 3000; m++ {
		if err := h.Add(at(m+1), []history.Sample{{Series: history.OfNode(history.Clients), Value: 1}}); !errors.Is(err, syscall.ENOSPC) {
			t.Fatal(err)
		}
	}
	full = false
	fill(t, h, 3000, 3010)
	for m, s := range clients(h, 0, 1, 3010) {
		if s.Known != (m < 100 || m >= 3000) {
			t.Errorf("minute %d: %+v", m, s)
		}
	}
}

func TestCountersAreRates(t *testing.T) {
	h := history.Open(vfs.NewMem(), "d")
	for m, count := range []float64{100, 160, 160, 40, 100} {
		_ = h.Add(at(m), []history.Sample{{Series: history.OfNode(history.Clients), Value: count, IsCounter: true}})
	}
	for m, want := range []stats.Step{{Low: 1, Mean: 1, High: 1, Known: true}, {Known: true}, {}, {Low: 1, Mean: 1, High: 1, Known: true}} {
		if got := clients(h, m, 1, 1)[0]; !same(got, want) {
			t.Errorf("minute %d: %+v, want %+v", m, got, want)
		}
	}
}

func TestMarksSurviveARestart(t *testing.T) {
	disk := vfs.NewMem()
	h := history.Open(disk, "d")
	text := "bad\x00 \xff\nname"
	h.Note(stats.Annotation{At: at(2), Text: text, Bad: true})
	if got := h.Annotations(at(0), at(9)); len(got) != 1 {
		t.Errorf("before it is written: %v", got)
	}
	if err := h.Close(); err != nil {
		t.Fatal(err)
	}
	h = history.Open(disk, "d")
	h.Note(stats.Annotation{At: at(1), Text: "started"})
	got := h.Annotations(at(0), at(9))
	if len(got) != 2 || got[0].Text != "started" || got[1].Text != text || !got[1].Bad || !got[1].At.Equal(at(2)) {
		t.Errorf("%+v", got)
	}
	if got := h.Annotations(at(2), at(2)); len(got) != 0 {
		t.Errorf("outside of the span: %v", got)
	}
}

// With very many users, only the most recently seen are stored. Since is then the time of the first user dropped.
func TestUsersAreBounded(t *testing.T) {
	suite.Heavy(t, suite.NoRace, "slow with -race, and runs on one goroutine")
	disk := vfs.NewMem()
	all := stats.Seen{Since: at(0)}
	for i := range 20_000 {
		all.Users = append(all.Users, stats.Sighting{User: display.Text(fmt.Sprintf("user %d", i)), At: at(i), Addr: "10.0.0.1:50000"})
	}
	h := history.Open(disk, "d")
	for i := range 10 {
		all.Users[0].Name = display.Text(strings.Repeat("x", i))
		if err := h.SaveUsers(all); err != nil {
			t.Fatal(err)
		}
	}
	if used := disk.Used(); used > 4<<20 {
		t.Errorf("%d bytes", used)
	}
	got, _ := history.Open(disk, "d").Users()
	n := len(got.Users)
	if n < 8000 || got.Users[0].User != "user 19999" || !got.Since.Equal(all.Users[20_000-n-1].At) {
		t.Errorf("%d users, the first is %+v, since %v", n, got.Users[0], got.Since)
	}
}

func FuzzDamagedFile(f *testing.F) {
	disk := vfs.NewMem()
	h := history.Open(disk, "d")
	for m := range 5 {
		_ = h.Add(at(m), []history.Sample{{Series: history.OfNode(history.Clients), Value: float64(m)}, {Series: history.OfNode(history.Disk), Value: 5}})
	}
	f.Add(contentOf(f, disk, "d/node-minutes-000001"))
	f.Fuzz(func(t *testing.T, content []byte) {
		disk := vfs.NewMem()
		_ = disk.MkdirAll("d", 0o700)
		for _, name := range []string{"node-minutes", "node-hours", "marks", "users"} {
			file, err := disk.OpenFile("d/"+name+"-000001", os.O_RDWR|os.O_CREATE, 0o600)
			if err != nil {
				t.Fatal(err)
			}
			_, _ = file.WriteAt(content, 0)
		}
		h := history.Open(disk, "d")
		fill(t, h, 0, 2)
		h.Annotations(time.Time{}, at(9))
		h.Users()
		if s := clients(h, 1, 1, 1)[0]; !s.Known {
			t.Errorf("what came after the damage is not there: %+v", s)
		}
	})
}

func contentOf(t testing.TB, fs vfs.FS, name string) []byte {
	t.Helper()
	f, err := fs.OpenFile(name, os.O_RDONLY, 0)
	if err != nil {
		t.Fatal(err)
	}
	size, _ := f.Size()
	b := make([]byte, size)
	if _, err := f.ReadAt(b, 0); err != nil {
		t.Fatal(err)
	}
	return b
}
