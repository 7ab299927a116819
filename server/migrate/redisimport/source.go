package redisimport

import (
	"bufio"
	"errors"
	"fmt"
	"io"

	"github.com/millrace-io/millrace/rdb"
)

// Part is a Redis data file or a replication stream: keys in RDB format, followed by commands. Either section may be missing.
type Part struct {
	Name string // for errors
	Open func() (io.ReadCloser, error)
}

const readBuffer = 1 << 20

// magic is the number of bytes needed to distinguish an RDB file from an AOF.
const magic = 6

// IsRedisFile reports whether a file that starts with these bytes is an RDB file or an AOF.
func IsRedisFile(begin []byte) bool {
	return rdb.IsFile(begin) || len(begin) > 0 && (begin[0] == '*' || begin[0] == '#')
}

// visitor receives the contents of a source's parts, in order.
type visitor struct {
	key       func(*rdb.FileKey) error
	afterKeys func(*rdb.FileReader) error // called after the last key of a part; may be nil
	command   func(args [][]byte) error   // if nil, the parts must have no commands
}

// each visits all parts with v. A crash may have left a truncated command at the end of the last part. Like Redis at startup, each
// drops that command; it returns the number of bytes dropped.
func each(parts []Part, v visitor) (dropped int64, err error) {
	for i, part := range parts {
		dropped, err = part.each(v)
		if err == nil && dropped > 0 && i < len(parts)-1 {
			err = errors.New("the file is truncated")
		}
		if err != nil {
			return 0, fmt.Errorf("%s: %w", part.Name, err)
		}
	}
	return dropped, nil
}

func (p *Part) each(v visitor) (dropped int64, err error) {
	opened, err := p.Open()
	if err != nil {
		return 0, err
	}
	defer opened.Close()
	from := bufio.NewReaderSize(opened, readBuffer)
	if begin, _ := from.Peek(magic); rdb.IsFile(begin) {
		if err := eachKey(from, v); err != nil {
			return 0, err
		}
	}
	commands := commandReader{from: from}
	for {
		args, err := commands.next()
		switch {
		case err == io.EOF:
			return 0, nil
		case err == io.ErrUnexpectedEOF:
			return commands.read - commands.complete, nil
		case err != nil:
			return 0, err
		case v.command == nil:
			return 0, errors.New("the file changed during the import")
		}
		if err := v.command(args); err != nil {
			return 0, err
		}
	}
}

func eachKey(from *bufio.Reader, v visitor) error {
	file, err := rdb.NewFileReader(from)
	if err != nil {
		return err
	}
	for {
		k, err := file.Next()
		switch {
		case err == io.EOF && v.afterKeys == nil:
			return nil
		case err == io.EOF:
			return v.afterKeys(file)
		case err != nil:
			return err
		}
		if err := v.key(k); err != nil {
			return err
		}
	}
}
