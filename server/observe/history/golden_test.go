package history_test

import (
	"bytes"
	"flag"
	"os"
	"path/filepath"
	"reflect"
	"strings"
	"testing"
	"time"

	"github.com/millrace-io/millrace/internal/stats"
	"github.com/millrace-io/millrace/internal/testing/must"
	"github.com/millrace-io/millrace/server/observe/history"
	"github.com/millrace-io/millrace/storage/vfs"
)

var update = flag.Bool("update", false, "rewrite the golden files")

// seen lists users in their stored order.
var seen = stats.Seen{Since: at(0).Local(), Users: []stats.Sighting{
	{User: "shop\xff", At: at(34).Local(), Addr: "10.0.4.7:50000", Name: "checkout"}, {User: "ci", At: at(3).Local(), Addr: "10.0.9.2:50001"},
}}

// written returns a 70-minute history with a restart in the middle.
func written(t *testing.T) *vfs.Mem {
	disk := vfs.NewMem()
	fill(t, history.Open(disk, "d"), 0, 20)
	h := history.Open(disk, "d")
	_ = h.Add(at(30), nil)
	h.Note(stats.Annotation{At: at(30), Text: "started"})
	h.Note(stats.Annotation{At: at(35), Text: "no majority", Bad: true})
	must.OK(t, h.SaveUsers(seen))
	for m := 30; m < 70; m++ {
		readings := []history.Sample{
			{Series: history.OfNode(history.Clients), Value: float64(m + 1)}, {Series: history.OfNode(history.Disk), Value: 5e11},
			{Series: history.OfStream(history.Bytes, 0, "orders"), Value: float64(1000 * m)}, {Series: history.OfGroup(history.Behind, 3, "orders", "billing"), Value: float64(m % 2)},
		}
		must.OK(t, h.Add(at(m+1), readings))
	}
	return disk
}

// Files written by one release are readable by all later releases.
func TestFormat1(t *testing.T) {
	const dir = "testdata/v1"
	disk := written(t)
	names, _ := disk.ReadDir("d")
	for _, name := range names {
		file, got := filepath.Join(dir, name), contentOf(t, disk, "d/"+name)
		if *update {
			must.OK(t, os.WriteFile(file, got, 0o644))
		}
		// The compressed bytes may differ between Go versions.
		if want, err := os.ReadFile(file); err != nil || !bytes.Equal(got, want) && !strings.HasPrefix(name, "streams-hours") {
			t.Errorf("%s has %x, the golden file %x, %v", name, got, want, err)
		}
	}
	h := history.Open(vfs.OS(), dir)
	for m, s := range clients(h, 0, 1, 71) {
		want := stats.Step{Low: float64(m + 1), Mean: float64(m + 1), High: float64(m + 1), Known: true}
		if m >= 20 && m < 30 || m == 70 {
			want = stats.Step{}
		}
		if !same(s, want) {
			t.Errorf("minute %d: %+v", m, s)
		}
	}
	hours := h.Query(history.Span{From: at(0), Every: time.Hour, Steps: 1}, history.OfStream(history.Bytes, 0, "orders"), history.OfGroup(history.Behind, 3, "orders", "billing"))
	if s := hours[0].Steps[0]; !same(s, stats.Step{Low: 30_000, Mean: 44_500, High: 59_000, Known: true}) {
		t.Errorf("the stream has %+v", s)
	}
	if s := hours[1].Steps[0]; !same(s, stats.Step{Mean: 0.5, High: 1, Known: true}) {
		t.Errorf("the group has %+v", s)
	}
	if users, known := h.Users(); !known || !reflect.DeepEqual(users, seen) {
		t.Errorf("%+v", users)
	}
	if marks := h.Annotations(at(0), at(70)); len(marks) != 2 || marks[1] != (stats.Annotation{At: marks[1].At, Text: "no majority", Bad: true}) {
		t.Errorf("%+v", marks)
	}
}

func TestOlderThanADayIsKnownByTheHour(t *testing.T) {
	h := history.Open(vfs.NewMem(), "d")
	fill(t, h, 0, 3*24*60)
	for i, s := range clients(h, 0, 15, 3*24*4) {
		width := 15
		if i < 24*4 {
			width = 60
		} else if i < 48*4 {
			continue // minutes are kept for a little more than a day
		}
		begin := float64(i * 15 / width * width)
		if want := (stats.Step{Low: begin + 1, Mean: begin + float64(width+1)/2, High: begin + float64(width), Known: true}); !same(s, want) {
			t.Errorf("step %d: %+v, want %+v", i, s, want)
		}
	}
}
