package export

import (
	"bufio"
	"bytes"
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"hash/maphash"
	"io"
	"math"
	"reflect"
	"slices"
	"strconv"
	"strings"
	"unicode/utf8"

	"github.com/millrace-io/millrace/commands"
	"github.com/millrace-io/millrace/internal/cron"
	"github.com/millrace-io/millrace/internal/jsonbytes"
	"github.com/millrace-io/millrace/rdb"
	"github.com/millrace-io/millrace/streams"
)

const byteOrderMark = "\ufeff"

var errTruncated = errors.New("the export is truncated: its last line is missing. Copy or export the file again. " +
	"If you removed lines on purpose, delete the tab near the end of the first line")

// IsLines reports whether a file that starts with head contains JSON lines. The export of an empty node is empty, and is not
// recognized.
func IsLines(head []byte) bool {
	head = bytes.TrimLeft(head, "\xff\xfe\x00") // UTF-16, which ConvertLines rejects with a specific error
	return bytes.HasPrefix(trimLine(head), []byte("{"))
}

func trimLine(line []byte) []byte {
	return bytes.TrimSpace(bytes.TrimPrefix(line, []byte(byteOrderMark)))
}

// ConvertLines converts the JSON lines of an export to an RDB file for rdb.FileReader. It calls later with each XQ.SCHEDULE, XQ.SET
// and XQ.PAUSE command that must run after its key, command[1], was loaded. later may keep the command. The last argument of XQ.PAUSE
// is not a duration, but the Unix time in ms at which the pause ends, or math.MaxInt64.
//
// The lines of a key must be consecutive. ConvertLines holds one key in memory, and a hash of each earlier key's name. Input errors
// include the line number. After an error the RDB file is incomplete, and rdb.FileReader rejects it at EOF.
func ConvertLines(w io.Writer, r io.Reader, later func(database int, command [][]byte) error) error {
	c := converter{file: rdb.NewFileWriter(w, rdb.For88), later: later, done: newNameSet()}
	in := lineReader{in: bufio.NewReaderSize(r, 64<<10), limits: exportLimits}
	unfinished := 0 // a file may be a concatenation of exports
	for number := 1; ; number++ {
		text, err := in.next()
		if err == io.EOF {
			break
		}
		if err != nil {
			return atLine(number, err)
		}
		text = trimLine(text)
		if len(text) == 0 {
			continue
		}
		l, err := parseLine(text)
		if err != nil {
			return atLine(number, err)
		}
		l.number = number
		switch {
		case bytes.HasSuffix(text, []byte(firstLineEnd)):
			unfinished++
		case bytes.HasSuffix(text, []byte(lastLineEnd)):
			unfinished--
		}
		if err := c.convert(l); err != nil {
			return err
		}
	}
	if unfinished > 0 {
		return errTruncated
	}
	if err := c.flush(); err != nil {
		return err
	}
	return c.file.Close()
}

// atLine prefixes an error with a line number. It returns nil if err is nil.
func atLine(number int, err error) error {
	if err == nil {
		return nil
	}
	return fmt.Errorf("line %d: %w", number, err)
}

// converter writes each key after reading its last line, because an RDB file stores the element count before the elements.
type converter struct {
	file  *rdb.FileWriter
	later func(database int, command [][]byte) error
	key   *partialKey // nil before the first key
	done  nameSet     // database and name of each key so far
}

func (c *converter) convert(l *line) error {
	if l.Type == "library" {
		c.file.Library(string(l.Source))
		return nil
	}
	if c.key == nil || c.key.first.DB != l.DB || !bytes.Equal(c.key.first.Key, l.Key) {
		if err := c.flush(); err != nil {
			return err
		}
		if !c.done.add(fmt.Appendf(nil, "%d %s", l.DB, l.Key)) {
			return atLine(l.number, fmt.Errorf("key %.100q occurred earlier: the lines of a key must be consecutive", l.Key))
		}
		c.key = newPartialKey(l)
	}
	waiting, err := c.key.workflows.add(l)
	err = cmp.Or(c.key.add(l), err)
	all := l.commands()
	if waiting != nil {
		all = append(all, waiting)
	}
	for _, command := range all {
		if err == nil {
			err = c.later(int(l.DB), command)
		}
	}
	return atLine(l.number, err)
}

func (c *converter) flush() error {
	if c.key == nil {
		return nil
	}
	return c.key.write(c.file)
}

// nameSet is a set of 128-bit hashes, for which collisions can be ignored.
type nameSet struct {
	seeds  [2]maphash.Seed
	hashes map[[2]uint64]struct{}
}

func newNameSet() nameSet {
	return nameSet{[2]maphash.Seed{maphash.MakeSeed(), maphash.MakeSeed()}, map[[2]uint64]struct{}{}}
}

// add adds a name, and reports whether it was new.
func (s nameSet) add(name []byte) bool {
	before := len(s.hashes)
	s.hashes[[2]uint64{maphash.Bytes(s.seeds[0], name), maphash.Bytes(s.seeds[1], name)}] = struct{}{}
	return len(s.hashes) > before
}

// line is the union of the members of all line types. Absent members are zero.
type line struct {
	number int

	Type                                 string
	DB, Deliveries, Delivered, At, Every nonNegative
	Expires                              nonNegative
	FieldExpires                         nonNegative `json:"field_expires"`
	Length                               *nonNegative
	Key, Value, Field, Member, Score     jsonbytes.Text
	Group, Consumer, Name, Source        jsonbytes.Text
	Cron, TZ, State, Result              jsonbytes.Text
	Fields                               jsonbytes.Fields
	Settings                             words
	After                                names
	Paused, Dedup, Always                bool
	PausedUntil                          nonNegative `json:"paused_until"`
	ID                                   *entryID
	LastID                               *entryID `json:"last_id"`
	MaxDeletedID                         *entryID `json:"max_deleted_id"`
	LastDeliveredID                      *entryID `json:"last_delivered_id"`
}

func parseLine(text []byte) (*line, error) {
	switch {
	case bytes.IndexByte(text, 0) >= 0:
		return nil, errNotText
	case !utf8.Valid(text): // the decoder would replace such bytes silently
		return nil, errors.New(`invalid UTF-8: save the file as UTF-8, and write other bytes as {"base64": "..."}`)
	}
	l := new(line)
	d := json.NewDecoder(bytes.NewReader(text))
	d.DisallowUnknownFields()
	err := d.Decode(l)
	_, isSyntax := errors.AsType[*json.SyntaxError](err)
	wrongType, isType := errors.AsType[*json.UnmarshalTypeError](err)
	switch {
	case isSyntax || errors.Is(err, io.ErrUnexpectedEOF):
		return nil, fmt.Errorf("expected one complete JSON object on each line: %w", err)
	case isType && wrongType.Type.Kind() == reflect.Bool:
		return nil, fmt.Errorf("%q must be true or false", strings.ToLower(wrongType.Field))
	case isType:
		return nil, errors.New(`expected a JSON object whose "type" is a string`)
	case err != nil:
		return nil, err
	case d.InputOffset() < int64(len(text)):
		return nil, errors.New("expected the end of the line after the JSON object")
	}
	return l, l.check()
}

// requiredMembers lists the members that each line type must have.
var requiredMembers = map[string][]string{
	"string": {"key", "value"}, "list": {"key", "value"}, "hash": {"key", "field", "value"}, "set": {"key", "member"},
	"zset": {"key", "member", "score"}, "stream": {"key", "last_id"}, "entry": {"key", "id", "fields"},
	"group": {"key", "group", "last_delivered_id"}, "pending": {"key", "group", "id"},
	"scheduled": {"key", "name", "at", "fields"}, "library": {"source"},
	"dependency": {"key", "group", "name", "state"}, "waiting": {"key", "group", "name", "after", "fields"},
}

// check verifies that a line has the members that its type requires, and that its numbers are plausible.
func (l *line) check() error {
	required, known := requiredMembers[l.Type]
	if !known {
		return fmt.Errorf(`unknown "type" %.40q: expected a line in the format of millrace export`, l.Type)
	}
	if name := l.missing(required); name != "" {
		return fmt.Errorf("a line of type %q requires %q", l.Type, name)
	}
	const earliest = 1e11 // 1973 in milliseconds; a lower value is probably in seconds, and would expire the data at once
	for _, ms := range []nonNegative{l.Expires, l.FieldExpires} {
		if ms != 0 && ms < earliest {
			return fmt.Errorf("expiration time %d is not a Unix time in milliseconds", ms)
		}
	}
	if l.PausedUntil != 0 && l.PausedUntil < earliest {
		return fmt.Errorf(`"paused_until" %d is not a Unix time in milliseconds`, l.PausedUntil)
	}
	if l.DB > math.MaxInt32 {
		return fmt.Errorf("database number %d is out of range", l.DB)
	}
	if l.Dedup && (len(l.Name) == 0 || l.Every != 0 || l.Cron != nil) {
		return errors.New(`"dedup" requires a scheduled entry that has a name and does not recur`)
	}
	return cmp.Or(l.checkCron(), l.checkSettings())
}

func (l *line) checkSettings() error {
	switch {
	case l.Type != "group" && (l.Paused || l.PausedUntil != 0):
		return errors.New(`only a line of type "group" can be "paused"`)
	case l.PausedUntil != 0 && !l.Paused:
		return errors.New(`"paused_until" requires "paused": true`)
	case len(l.Settings) == 0:
		return nil
	case l.Type != "stream" && l.Type != "group":
		return errors.New(`only a line of type "stream" or "group" can have "settings"`)
	case l.Type == "stream" && (l.Group != nil || commands.EqualFold(l.Settings[0], "group")):
		return errors.New(`invalid "settings": those of a group belong in a line of type "group"`)
	}
	if err := commands.CheckNewSettings(setCommand(l.Key, l.Group, l.Settings)); err != nil {
		return fmt.Errorf(`invalid "settings": %s; see the options of XQ.SET`, strings.TrimPrefix(err.Error(), "ERR "))
	}
	return nil
}

func (l *line) checkCron() error {
	switch {
	case l.Cron == nil && l.TZ != nil:
		return errors.New(`"tz" requires "cron"`)
	case l.Cron == nil:
		return nil
	case l.Every != 0:
		return errors.New(`"cron" cannot be combined with "every"`)
	}
	_, err := cron.Parse(string(l.Cron), string(l.TZ))
	return err
}

// missing returns one of the required members that the line lacks, or "".
func (l *line) missing(required []string) string {
	for _, m := range []struct {
		name    string
		present bool
	}{
		{"key", l.Key != nil}, {"value", l.Value != nil}, {"field", l.Field != nil}, {"member", l.Member != nil}, {"score", l.Score != nil},
		{"id", l.ID != nil}, {"last_id", l.LastID != nil}, {"last_delivered_id", l.LastDeliveredID != nil}, {"fields", l.Fields != nil},
		{"group", l.Group != nil}, {"name", l.Name != nil}, {"at", l.At != 0 || l.Cron != nil}, {"source", l.Source != nil},
		{"state", l.State != nil}, {"after", l.After != nil},
	} {
		if !m.present && slices.Contains(required, m.name) {
			return m.name
		}
	}
	return ""
}

// commands returns the commands for what an RDB file can't represent of the line.
func (l *line) commands() (all [][][]byte) {
	if l.Type == "scheduled" {
		all = append(all, l.scheduleCommand())
	}
	if l.Paused {
		all = append(all, [][]byte{[]byte("XQ.PAUSE"), l.Key, l.Group, fmt.Append(nil, cmp.Or(l.PausedUntil, math.MaxInt64))})
	}
	if len(l.Settings) > 0 {
		all = append(all, setCommand(l.Key, l.Group, l.Settings))
	}
	return all
}

func (l *line) scheduleCommand() [][]byte {
	command := [][]byte{[]byte("XQ.SCHEDULE"), l.Key, l.Name}
	if l.Dedup {
		command = append(command, []byte("DEDUP"))
	}
	at := "AT"
	if l.Cron != nil {
		command = append(command, []byte("CRON"), l.Cron, []byte("TZ"), []byte(cmp.Or(string(l.TZ), "UTC")))
		at = "FROM" // an occurrence between the export and the import is not lost
	}
	if l.At != 0 {
		command = append(command, []byte(at), fmt.Append(nil, l.At))
	}
	if l.Every != 0 {
		command = append(command, []byte("EVERY"), fmt.Append(nil, l.Every))
	}
	return append(append(command, []byte("*")), l.Fields...)
}

// nonNegative is a non-negative integer. It also accepts "5" and 5.0, which other programs may write.
// jq and JavaScript round math.MaxInt64, a parked job's delivery count, to 2^63; that is undone.
type nonNegative int64

func (nn *nonNegative) UnmarshalJSON(b []byte) error {
	if string(b) == "null" {
		return nil
	}
	n, err := strconv.ParseUint(strings.TrimSuffix(strings.Trim(string(b), `"`), ".0"), 10, 63)
	if rounded, _ := strconv.ParseFloat(string(b), 64); err != nil && rounded == 1<<63 { // 0 if invalid
		n, err = math.MaxInt64, nil
	}
	if err != nil {
		return fmt.Errorf("expected an integer of 0 or more, not %.40s", b)
	}
	*nn = nonNegative(n)
	return nil
}

// words are the options of a command, as strings or numbers.
type words [][]byte

func (w *words) UnmarshalJSON(b []byte) error {
	const maxWords = 1_000_000
	if bytes.Count(b, []byte(",")) >= maxWords {
		return fmt.Errorf(`"settings" exceeds the limit of %d words`, maxWords)
	}
	var texts []jsonbytes.Text
	if json.Unmarshal(b, &texts) != nil || slices.ContainsFunc(texts, func(t jsonbytes.Text) bool { return t == nil }) {
		return fmt.Errorf(`expected "settings" as an array such as ["ACKWAIT", "30000"], not %.40s`, b)
	}
	*w = nil
	for _, text := range texts {
		*w = append(*w, text)
	}
	return nil
}

type entryID struct{ streams.ID }

func (id *entryID) UnmarshalJSON(b []byte) error {
	ms, seq, _ := strings.Cut(strings.Trim(string(b), `"`), "-")
	var errMs, errSeq error
	id.Ms, errMs = strconv.ParseUint(ms, 10, 64)
	id.Seq, errSeq = strconv.ParseUint(seq, 10, 64)
	if errMs != nil || errSeq != nil {
		return fmt.Errorf(`expected an ID like "1-0", not %.50s`, b)
	}
	return nil
}
