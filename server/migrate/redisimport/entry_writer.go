package redisimport

import "github.com/millrace-io/millrace/resp/wire"

// entryWriter adds entries to a staged stream, in batches of encoded XADD commands.
type entryWriter struct {
	key      *stagedKey
	prefix   []byte // the encoded arguments before the ID
	fixed    int    // number of arguments before the fields
	commands []byte
	count    int
}

func newEntryWriter(key *stagedKey, options ...string) *entryWriter {
	w := &entryWriter{key: key, fixed: 3 + len(options)}
	for _, arg := range append([]string{"XADD", key.staging}, options...) {
		w.prefix = wire.AppendBulkString(w.prefix, arg)
	}
	return w
}

// add buffers an entry. The caller must call flush after the last one.
func (w *entryWriter) add(id []byte, fields [][]byte) error {
	b := wire.AppendArray(w.commands, w.fixed+len(fields))
	b = append(b, w.prefix...)
	b = wire.AppendBulk(b, id)
	for _, field := range fields {
		b = wire.AppendBulk(b, field)
	}
	w.commands = b
	w.count++
	if len(b) < pieceBytes {
		return nil
	}
	return w.flush()
}

func (w *entryWriter) flush() error {
	if w.count == 0 {
		return nil
	}
	err := w.key.node.sendEncoded(w.commands, w.count, w.key.mustSucceed("XADD"))
	w.commands = w.commands[:0]
	w.count = 0
	return err
}
