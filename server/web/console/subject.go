package console

import (
	"fmt"
	"net/http"
	"net/url"
	"strconv"

	"github.com/millrace-io/millrace/internal/display"
	"github.com/millrace-io/millrace/server/observe/overview"
	"github.com/millrace-io/millrace/server/web/loopback"
)

// subject is the key or consumer group that the URL of a page or action refers to. Names may contain any bytes, which a URL can hold
// but a form cannot.
type subject struct {
	Database      int
	Stream, Group display.Text
}

// subject parses the key or consumer group from the request's URL, and selects its database. A GET form passes them in the single
// field "in" (see subject.In).
func (r *request) subject() (subject, error) {
	q := r.URL.Query()
	if in, err := url.ParseQuery(q.Get("in")); q.Has("in") && err == nil {
		q = in
	}
	db, err := strconv.Atoi(q.Get("db"))
	if q.Has("db") && err != nil {
		return subject{}, loopback.Refuse(http.StatusBadRequest, "Invalid database in the URL: "+q.Get("db"))
	}
	err = r.do("SELECT", db).Err()
	return subject{db, display.Text(q.Get("key")), display.Text(q.Get("group"))}, err
}

// Link returns the URL of the page or action at path for this key or consumer group.
func (s subject) Link(path string) string { return path + "?" + s.query().Encode() }

// In encodes the database, key and group as a single form field.
func (s subject) In() string { return s.query().Encode() }

func (s subject) query() url.Values {
	q := url.Values{"db": {strconv.Itoa(s.Database)}, "key": {string(s.Stream)}}
	if s.Group != "" {
		q.Set("group", string(s.Group))
	}
	return q
}

// To returns a group of the same stream, or the stream itself if group is "".
func (s subject) To(group display.Text) subject { return subject{s.Database, s.Stream, group} }

// Entry returns the URL of an entry's page.
func (s subject) Entry(id string) string { return s.To("").Link("/entry") + "&id=" + id }

// JobLink returns the URL of the page of a job in this group, by its ID or the name of its schedule.
func (s subject) JobLink(ref string) string { return s.Link("/job") + "&id=" + url.QueryEscape(ref) }

// subjectOf returns the subject that identifies a stream, or one of its groups if group is not empty.
func subjectOf(database int, stream, group display.Text) subject {
	return subject{database, stream, group}
}

// stream loads the state of a stream.
func (r *request) stream(p subject) (*overview.Stream, error) {
	var s *overview.Stream
	if err := r.xq().Report(&s, "STREAM", p.Stream); err != nil {
		return nil, err
	}
	if s == nil {
		return nil, loopback.Refuse(http.StatusNotFound, "There is no stream "+p.Stream.String()+" in database "+strconv.Itoa(p.Database)+".")
	}
	return s, nil
}

// group loads the state of a group.
func (r *request) group(p subject) (*overview.Group, error) {
	_, g, err := r.streamWithGroup(p)
	return g, err
}

func (r *request) streamWithGroup(p subject) (*overview.Stream, *overview.Group, error) {
	s, err := r.completeStream(p)
	if err != nil {
		return nil, nil, err
	}
	for i := range s.Groups {
		if s.Groups[i].Name == p.Group {
			return s, &s.Groups[i], nil
		}
	}
	return nil, nil, loopback.Refuse(http.StatusNotFound, "The stream "+p.Stream.String()+" has no consumer group "+p.Group.String()+".")
}

// pageURL is the URL of the current page.
type pageURL struct{ *url.URL }

// With returns the URL of the same page with some parameters changed. pairs alternates names and values; an empty value removes the
// parameter.
func (u pageURL) With(pairs ...any) string {
	q := u.Query()
	for i := 0; i < len(pairs); i += 2 {
		name, value := pairs[i].(string), fmt.Sprint(pairs[i+1])
		if t, ok := pairs[i+1].(display.Text); ok {
			value = string(t)
		}
		q.Set(name, value)
		if value == "" {
			q.Del(name)
		}
	}
	return u.Path + "?" + q.Encode()
}
