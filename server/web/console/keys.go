package console

import (
	"cmp"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/millrace-io/millrace/internal/display"
	"github.com/millrace-io/millrace/internal/redisconn"
)

// keysPage lists the keys that are not streams.
type keysPage struct {
	pageURL
	InAll     int          // non-stream keys in all databases; -1 if the user lacks permission
	Prefix    display.Text // the selected prefix of the tree; ignored if there is a Text
	Tree      *keyTree     // nil during a search
	Database  int
	Databases []int
	Text      string
	Largest   bool // list the largest keys, instead of keys in SCAN order
	Keys      []key
	Next      string // SCAN cursor for the next page; "0" if there are no more keys
	Scanned   int    // number of keys scanned in the search for the largest
}

// key is a key with a preview of its value.
type key struct {
	subject
	Type          string
	Value, Length string // Value is the start of a string value
	Deadline      string
	Memory        int64

	length int64
}

const (
	maxKeys = 100
	// keyScanTimeout is how long a page may search for keys.
	keyScanTimeout = time.Second
	// maxScan is the maximum COUNT of one SCAN.
	maxScan = 10_000
)

func loadKeys(r *request) (string, any, error) {
	p, err := r.subject()
	if err != nil {
		return "", nil, err
	}
	q := r.URL.Query()
	page := &keysPage{pageURL: pageURL{r.URL}, Database: p.Database, Text: q.Get("text"), Largest: q.Get("by") == "memory", Next: cmp.Or(q.Get("after"), "0")}
	page.InAll, page.Databases, err = r.countKeys()
	if err != nil && !isNoPerm(err) {
		return "", nil, err
	}
	if len(q) == 0 {
		if err := r.selectFirstWithKeys(page); err != nil {
			return "", nil, err
		}
	}
	if len(page.Databases) > 0 && !slices.Contains(page.Databases, page.Database) {
		page.Databases = append(page.Databases, page.Database)
		slices.Sort(page.Databases)
	}
	if page.Text == "" {
		page.Prefix = display.Text(q.Get("prefix"))
		if page.Tree, err = loadKeyTree(r, page.Database, page.Prefix); err != nil {
			return "", nil, err
		}
	}
	if page.Largest {
		err = r.findLargest(page)
	} else {
		err = r.findKeysOf(page)
	}
	if err == nil {
		err = r.describe(page.Keys)
	}
	if page.InAll >= 0 {
		page.InAll = max(page.InAll, len(page.Keys)) // the counts are not read atomically
	}
	return "Keys", page, err
}

// selectFirstWithKeys selects the first database that may have non-stream keys, for a URL that names none.
func (r *request) selectFirstWithKeys(page *keysPage) error {
	if page.InAll <= 0 {
		return nil
	}
	for i, db := range page.Databases {
		page.Database = db
		if err := r.do("SELECT", db).Err(); err != nil || i == len(page.Databases)-1 {
			return err
		}
		sample := &keysPage{Next: "0"}
		found, err := r.scanKeys(sample, treeScan)
		if err != nil || len(found) > 0 || sample.Next != "0" {
			return err
		}
	}
	return nil
}

// With returns the URL of the same page with some parameters changed. It always names the database.
func (p *keysPage) With(pairs ...any) string {
	return p.pageURL.With(append(pairs, "db", p.Database)...)
}

// OtherDatabases reports whether the page must name its database.
func (p *keysPage) OtherDatabases() bool { return len(p.Databases) > 1 || p.Database != 0 }

// pattern returns the SCAN pattern for the page's search text or prefix.
func (p *keysPage) pattern() string {
	if p.Text != "" {
		return patternOf(p.Text)
	}
	return strings.NewReplacer(`\`, `\\`, "*", `\*`, "?", `\?`, "[", `\[`).Replace(string(p.Prefix)) + "*"
}

// scanKeys returns the next non-stream keys, and advances the page's cursor.
func (r *request) scanKeys(page *keysPage, count int) (keys []key, err error) {
	var names []string
	reply := r.do("SCAN", page.Next, "MATCH", page.pattern(), "COUNT", count)
	if err := redisconn.Scan(reply, &page.Next, &names); err != nil {
		return nil, err
	}
	types, err := r.pipeline(len(names), func(i int) []any { return []any{"TYPE", names[i]} })
	if err != nil {
		return nil, err
	}
	for i, name := range names {
		if kind, _ := types[i].Text(); valueTypes[kind].length != "" {
			keys = append(keys, key{subject: subject{Database: page.Database, Stream: display.Text(name)}, Type: kind})
		}
	}
	return keys, nil
}

// findKeysOf fills the page with the next keys. There may be few keys among many streams, so it increases COUNT while it finds few. If
// it finds too many, it retries from the previous cursor, since cursors never expire. It accepts any reply to the lowest COUNT,
// which a SCAN exceeds when it continues with the next partition.
func (r *request) findKeysOf(page *keysPage) error {
	until := time.Now().Add(keyScanTimeout)
	for count := maxKeys; len(page.Keys) < maxKeys && time.Now().Before(until); {
		before := page.Next
		found, err := r.scanKeys(page, count)
		if err != nil {
			return err
		}
		if len(found) > maxKeys && count > maxKeys {
			page.Next, count = before, max(count/8, maxKeys)
			continue
		}
		page.Keys = append(page.Keys, found...)
		if page.Next == "0" {
			break
		}
		if len(found) < maxKeys/8 {
			count = min(2*count, maxScan)
		}
	}
	return nil
}

// findLargest fills the page with the keys that use the most memory, among those that it can scan in time.
func (r *request) findLargest(page *keysPage) error {
	until := time.Now().Add(keyScanTimeout)
	for {
		found, err := r.scanKeys(page, maxScan)
		if err != nil {
			return err
		}
		sizes, err := r.pipeline(len(found), func(i int) []any { return []any{"MEMORY", "USAGE", found[i].Stream} })
		if err != nil {
			return err
		}
		for i := range found {
			found[i].Memory, _ = sizes[i].Int64() // nil if the key is gone
		}
		page.Keys = append(page.Keys, found...)
		slices.SortStableFunc(page.Keys, func(a, b key) int { return cmp.Compare(b.Memory, a.Memory) })
		page.Keys = page.Keys[:min(len(page.Keys), maxKeys)]
		page.Scanned += len(found)
		if page.Next == "0" || time.Now().After(until) || r.Context().Err() != nil {
			return nil
		}
	}
}

// maxPreview is the maximum number of bytes of a value in the list.
const maxPreview = 80

// describe loads the value, length, TTL and memory usage of the keys.
func (r *request) describe(keys []key) error {
	const each = 4
	facts, err := r.pipeline(each*len(keys), func(i int) []any {
		k := &keys[i/each]
		return [...][]any{
			{"GETRANGE", k.Stream, 0, maxPreview}, {valueTypes[k.Type].length, k.Stream}, {"PTTL", k.Stream}, {"MEMORY", "USAGE", k.Stream},
		}[i%each]
	})
	if err != nil {
		return err
	}
	for i := range keys {
		k, of := &keys[i], facts[each*i:]
		value, _ := of[0].Text() // the reply is an error for non-string keys
		k.length, _ = of[1].Int64()
		left, _ := of[2].Int64()
		k.Memory, _ = of[3].Int64()
		k.Value, k.Length, k.Deadline = abridge(display.Text(value), maxPreview).String(), valueTypes[k.Type].formatLength(k.length), deadline(left)
	}
	return nil
}

// deadline formats a TTL in milliseconds. It returns "" for a key that does not expire.
func deadline(left int64) string {
	if left < 0 {
		return ""
	}
	return display.Short(float64(left) / 1000)
}

// countKeys returns the number of non-stream keys, or -1 if it is unknown, and the non-empty databases.
func (r *request) countKeys() (int, []int, error) {
	all, databases, err := r.keyspace()
	if err != nil {
		return -1, nil, err
	}
	report, err := r.report()
	if err != nil {
		return -1, databases, err
	}
	return max(all-report.InAll, 0), databases, nil
}

// keyspace returns the number of all keys, and the non-empty databases.
func (r *request) keyspace() (keys int, databases []int, err error) {
	text, err := r.do("INFO", "keyspace").Text()
	for line := range strings.Lines(text) {
		name, facts, found := strings.Cut(line, ":keys=")
		db, err := strconv.Atoi(strings.TrimPrefix(name, "db"))
		if !found || err != nil {
			continue
		}
		number, _, _ := strings.Cut(facts, ",")
		n, _ := strconv.Atoi(number)
		keys += n
		databases = append(databases, db)
	}
	return keys, databases, err
}
