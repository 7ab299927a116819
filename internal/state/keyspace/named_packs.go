package keyspace

import (
	"io"

	"github.com/millrace-io/millrace/internal/state/decode"
	"github.com/millrace-io/millrace/streams"
)

// NamedPacks returns the packs that a snapshot references, without restoring its state. If the snapshot has no packs, it reads only
// the header.
func NamedPacks(r SectionReader) (packs []NewPack, err error) {
	var of StreamName
	var table streams.PackTable
	for err == nil {
		var kind uint8
		var body []byte
		kind, body, err = r.Next()
		switch {
		case err == io.EOF, err == nil && kind == sectionHeader && len(body) > 0 && body[0] < formatWithPacks:
			return packs, nil
		case err != nil:
		case kind == sectionKey:
			d := decode.Reader{Rest: body}
			db, _, _, _, _ := d.Uvarint(), d.Byte(), d.Varint(), d.Uvarint(), d.Uvarint()
			of = StreamName{int(db), string(d.Rest)}
		case kind == sectionPacks:
			err = eachPart(body, func(b []byte) error {
				fresh, err := table.Restore(nil, b)
				for _, p := range fresh {
					packs = append(packs, NewPack{p, of})
				}
				return err
			})
		}
	}
	return nil, err
}
