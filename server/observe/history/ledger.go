package history

import (
	"slices"
	"time"
)

const (
	minutesPerHour = 60

	// The number of rows from one self-contained (not delta-encoded) row to the next. It bounds the data lost to corruption or a
	// crash.
	fullRowEveryMinutes = 60
	fullRowEveryHours   = 48
)

// ledger stores a set of series at one-minute and one-hour resolution.
type ledger struct {
	minutes, hours rows

	hour        uint64 // the hour of the newest minute
	begins      int    // number of the minutes file in which the newest hour begins, or of an earlier file
	downsampled bool   // the newest hour has been written to the hours journal
}

// rows is a journal of rows.
type rows struct {
	journal
	last         table
	fullRowEvery int  // interval between full rows, in rows
	compressed   bool // use deflate, which halves the size of streams-hours but barely helps other journals
	newest       uint64
}

func (r *rows) open() {
	r.journal.open()
	r.each(0, nil, func(time uint64, _ *table) { r.newest = time })
}

func (r *rows) add(time uint64, cells []cell) error {
	full := r.isFull() || r.frames%r.fullRowEvery == 0
	row := r.last.append(nil, time, cells, full)
	if r.compressed {
		row = compress(row)
	}
	if err := r.append(row); err != nil {
		r.last.valid = false
		return err
	}
	r.newest = time
	return nil
}

// each calls fn for each row, starting with file from. The table passed to fn records the positions of the wanted series.
func (r *rows) each(from int, wanted map[Series]int, fn func(time uint64, t *table)) {
	t, u := table{width: r.last.width, wanted: wanted}, decompressor{}
	r.journal.each(from, func(payload []byte, follows bool) {
		if r.compressed {
			payload = u.decompress(payload)
		}
		if time, ok := t.read(payload, follows); ok {
			fn(time, &t)
		}
	})
}

func (l *ledger) open() {
	l.minutes.open()
	l.hours.open()
	l.hour = l.minutes.newest / minutesPerHour
	l.downsampled = l.hours.newest == l.hour
}

// add appends the samples of one minute. An hour is downsampled when a minute of a different hour arrives, even across a restart.
func (l *ledger) add(minute uint64, cells []cell) error {
	if len(cells) == 0 {
		return nil
	}
	if hour := minute / minutesPerHour; hour != l.hour {
		if !l.downsampled {
			if err := l.hours.add(l.hour, l.downsample()); err != nil {
				return err
			}
		}
		l.hour, l.begins = hour, l.minutes.journal.last
	}
	l.downsampled = false
	return l.minutes.add(minute, cells)
}

// downsample returns the minimum, mean and maximum of each series in the newest hour.
func (l *ledger) downsample() []cell {
	sums := map[Series]*sum{}
	l.minutes.each(l.begins, nil, func(minute uint64, t *table) {
		if minute/minutesPerHour != l.hour {
			return
		}
		for i := range t.series {
			c := t.cell(i)
			if c.mean == unknown {
				continue
			}
			if sums[c.series] == nil {
				sums[c.series] = &sum{}
			}
			sums[c.series].add(c)
		}
	})
	cells := make([]cell, 0, len(sums))
	for s, sum := range sums {
		cells = append(cells, cell{s, valueOf(sum.low), valueOf(sum.mean()), valueOf(sum.high)})
	}
	return sorted(cells)
}

func sorted(cells []cell) []cell {
	slices.SortFunc(cells, func(a, b cell) int {
		if a.series < b.series {
			return -1
		}
		return 1
	})
	return cells
}

// read adds the stored data to a query. Steps shorter than an hour use minute rows, as far back as those are retained. Longer steps
// use hour rows, plus the minutes of the newest hour.
func (l *ledger) read(q *query) {
	if q.Every >= time.Hour {
		l.hours.each(0, q.wanted, func(hour uint64, t *table) {
			if l.downsampled || hour != l.hour {
				q.addRow(t, hourBegins(hour), time.Hour, q.end())
			}
		})
		if !l.downsampled {
			for _, c := range l.downsample() {
				q.add(c, hourBegins(l.hour), time.Hour, q.end())
			}
		}
		return
	}
	kept := q.end()
	l.minutes.each(0, q.wanted, func(minute uint64, t *table) {
		begin := minuteBegins(minute)
		if begin.Before(kept) {
			kept = begin
		}
		q.addRow(t, begin, time.Minute, q.end())
	})
	if l.minutes.first > 1 && kept.After(q.From) {
		l.hours.each(0, q.wanted, func(hour uint64, t *table) { q.addRow(t, hourBegins(hour), time.Hour, kept) })
	}
}

func minuteBegins(minute uint64) time.Time { return time.Unix(int64(minute)*60, 0) }
func hourBegins(hour uint64) time.Time     { return time.Unix(int64(hour)*3600, 0) }
