package scheduled

import (
	"encoding/binary"
	"errors"
	"math"

	"github.com/millrace-io/millrace/internal/state/decode"
	"github.com/millrace-io/millrace/internal/state/trees"
)

// ErrCorrupt is returned by AddBlock for input that ForEachBlock cannot have produced.
var ErrCorrupt = errors.New("corrupt scheduled entry")

// dedupMark ends the block of an entry with Dedup. No cron rule begins with it.
const dedupMark = 0

// ForEachBlock calls fn with the snapshot encoding of each entry. fn must not retain the bytes.
func (en *Entries) ForEachBlock(fn func(block []byte) error) (err error) {
	var b []byte
	en.Ascend(math.MinInt64, "", func(e *Entry) bool {
		b = appendText(b[:0], []byte(e.Name))
		b = binary.AppendVarint(binary.AppendVarint(b, e.At), e.Every)
		b = binary.AppendUvarint(b, uint64(len(e.Fields)))
		for _, f := range e.Fields {
			b = appendText(b, f)
		}
		if e.Cron != nil {
			b = e.Cron.AppendTo(b)
		}
		if e.Dedup {
			b = append(b, dedupMark)
		}
		err = fn(b)
		return err == nil
	})
	return err
}

func appendText(b, text []byte) []byte {
	return append(binary.AppendUvarint(b, uint64(len(text))), text...)
}

// AddBlock adds an entry encoded by ForEachBlock. The entries must be added in the same order.
func (en *Entries) AddBlock(b []byte) error {
	d := decode.Reader{Rest: b}
	e := &Entry{Name: string(d.Bytes()), At: d.Varint(), Every: d.Varint()}
	n := d.Uvarint()
	for ; n > 0 && !d.Failed; n-- {
		e.Fields = append(e.Fields, append([]byte{}, d.Bytes()...))
	}
	if len(d.Rest) == 1 && e.Every == 0 {
		e.Dedup = d.Byte() == dedupMark
		if !e.Dedup {
			return ErrCorrupt
		}
	}
	if len(d.Rest) > 0 && !d.Failed {
		c := ReadCron(&d)
		if c.Rule == "" || c.Zone == "" || c.Since < 0 || e.Every != 0 {
			return ErrCorrupt
		}
		e.Cron = &c
	}
	if !d.Done() || len(e.Fields) == 0 || len(e.Fields)%2 != 0 || e.Every < 0 || en.Get(e.Name) != nil {
		return ErrCorrupt
	}
	if en.Len() > 0 {
		if last, _ := trees.Of(en.byTime).Max(); !earlier(last, e) {
			return ErrCorrupt
		}
	}
	en.Set(e)
	return nil
}
