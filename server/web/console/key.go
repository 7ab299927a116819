package console

import (
	"cmp"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/millrace-io/millrace/internal/display"
	"github.com/millrace-io/millrace/internal/duration"
	"github.com/millrace-io/millrace/server/web/loopback"
)

// keyPage shows a non-stream key and its value.
type keyPage struct {
	key
	pageURL
	Truncated string    // describes how much of a string is shown; "" for all of it
	Expanded  bool      // the user has asked for the whole string
	Columns   valueType // describes the rows, if the value is not a string
	Rows      []row
	Next      string // cursor for the next rows; "0" if there are no more
}

// maxOfValue is the maximum number of bytes of a string on its page.
const maxOfValue = 64_000

// FieldsGo reports whether any field in the rows has its own expiration time.
func (p *keyPage) FieldsGo() bool {
	return slices.ContainsFunc(p.Rows, func(one row) bool { return one.Deadline != "" })
}

func loadKey(r *request) (string, any, error) {
	p, err := r.subject()
	if err != nil {
		return "", nil, err
	}
	kind, err := r.do("TYPE", p.Stream).Text()
	if err != nil {
		return "", nil, err
	}
	if valueTypes[kind].length == "" {
		return "", nil, loopback.Refuse(http.StatusNotFound, "There is no key "+p.Stream.String()+" in database "+strconv.Itoa(p.Database)+".")
	}
	keys := []key{{subject: p, Type: kind}}
	if err := r.describe(keys); err != nil {
		return "", nil, err
	}
	page := &keyPage{key: keys[0], pageURL: pageURL{r.URL}, Columns: valueTypes[kind]}
	q := r.URL.Query()
	if page.Columns.rows == nil {
		page.Expanded = q.Has("whole")
		return p.Stream.String(), page, page.loadString(r)
	}
	page.Rows, page.Next, err = page.Columns.rows(r, p, cmp.Or(q.Get("after"), "0"))
	if i := slices.IndexFunc(page.Rows, func(one row) bool { return q.Has("whole") && one.ID() == q.Get("whole") }); i >= 0 {
		page.Rows[i].Name.limit, page.Rows[i].Value.limit = maxOfWhole, maxOfWhole
	}
	return p.Stream.String(), page, err
}

// loadString loads the value of a string, and formats it if it is JSON.
func (p *keyPage) loadString(r *request) error {
	limit := maxOfValue
	if p.Expanded {
		limit = maxOfWhole
	}
	text, err := r.do("GETRANGE", p.Stream, 0, limit).Text()
	value := display.Text(text)
	p.Value = cell{value, limit}.String()
	switch {
	case len(value) > limit:
		p.Truncated = truncation(limit, p.length)
	case isJSON(value):
		if indented := formatJSON(value, "  ", 4*limit); !strings.HasSuffix(indented, "…") {
			p.Value = indented
		}
	}
	if strings.HasPrefix(p.Value, "\n") {
		p.Value = "\n" + p.Value // HTML drops the first line break of a pre element
	}
	return err
}

// changeDeadline sets or removes the expiration time of a key.
func changeDeadline(r *request, p subject) (string, error) {
	in := r.PostFormValue("in")
	if in == "" {
		had, err := r.do("PERSIST", p.Stream).Bool()
		if err == nil && !had {
			return "The key had no TTL.", nil
		}
		return "Removed the TTL of " + p.Stream.String() + ".", err
	}
	after, err := duration.Parse(in + r.PostFormValue("unit"))
	if err != nil && !errors.Is(err, duration.ErrSyntax) {
		return "", fmt.Errorf("the TTL %q %w", in, err)
	}
	if after < time.Millisecond {
		return "", errors.New("the TTL must be a number greater than 0")
	}
	set, err := r.do("PEXPIRE", p.Stream, after.Milliseconds()).Bool()
	if err == nil && !set {
		err = errors.New("the key no longer exists")
	}
	return "Set the TTL of " + p.Stream.String() + " to " + display.Short(after.Seconds()) + ".", err
}

// contents returns a sentence about the size of a key, with a leading space, or "" if the size is unknown.
func (r *request) contents(p subject) string {
	kind, _ := r.do("TYPE", p.Stream).Text()
	length := valueTypes[kind].length
	if length == "" {
		return ""
	}
	n, err := r.do(length, p.Stream).Int64()
	if err != nil {
		return ""
	}
	return " Its size is " + valueTypes[kind].formatLength(n) + "."
}

func deleteKey(r *request, p subject) (string, error) {
	if err := r.confirm("Delete key "+p.Stream.String()+"?"+r.contents(p), "Delete key"); err != nil {
		return "", err
	}
	n, err := r.do("DEL", p.Stream).Int()
	if n == 0 && err == nil {
		return "The key " + p.Stream.String() + " no longer exists.", nil
	}
	return "Deleted key " + p.Stream.String() + ".", err
}
