package console

import (
	"errors"
	"net/url"
	"slices"
	"strconv"
	"time"

	"github.com/millrace-io/millrace/internal/display"
	"github.com/millrace-io/millrace/server/observe/overview"
)

// makeGroup creates a group that starts at the first entry, after the last entry, or at a given time.
func makeGroup(r *request, p subject) (string, error) {
	name, from := display.Text(r.PostFormValue("name")), "0"
	if name == "" {
		return "", errors.New("enter a name for the consumer group")
	}
	switch r.PostFormValue("from") {
	case "new":
		from = "$"
	case "time":
		var err error
		if from, err = r.idBefore(r.PostFormValue("at")); err != nil {
			return "", err
		}
	}
	err := r.do("XGROUP", "CREATE", p.Stream, name, from).Err()
	return "Created consumer group " + name.String() + ".", err
}

// idBefore returns the last ID before a time. A group with this last-delivered ID resumes at that time.
func (r *request) idBefore(text string) (string, error) {
	at, err := parseTime(text, r.zone)
	if err != nil || at.UnixMilli() < 1 {
		return "0-0", err
	}
	return strconv.FormatInt(at.UnixMilli()-1, 10) + "-18446744073709551615", nil
}

// moveGroup sets the position of a group to a time. Later entries are redelivered, and earlier undelivered entries are skipped.
func moveGroup(r *request, p subject) (string, error) {
	at := r.PostFormValue("at")
	m, err := r.countMove(p, at)
	if err != nil {
		return "", err
	}
	if m.Skips > 0 {
		skipped := m.Skipped()
		if err := r.confirm("Skip "+skipped+" for consumer group "+p.Group.String()+"?", "Skip "+skipped); err != nil {
			return "", err
		}
	}
	to, err := r.idBefore(at)
	if err != nil {
		return "", err
	}
	if err := r.do("XGROUP", "SETID", p.Stream, p.Group, to).Err(); err != nil {
		return "", err
	}
	if m.Skips > 0 {
		return "Skipped " + m.Skipped() + ".", nil
	}
	return "Reset the position of " + p.Group.String() + ": " + display.Count(m.Again, "entry", "entries") + " will be redelivered.", nil
}

// skipAll sets the position of a group after the last entry.
func skipAll(r *request, p subject) (string, error) {
	g, err := r.group(p)
	if err != nil {
		return "", err
	}
	n := int(g.Lag)
	skipped := display.Count(n, "entry", "entries")
	if err := r.confirm("Skip "+display.Count(n, "undelivered entry", "undelivered entries")+" for consumer group "+p.Group.String()+"?", "Skip "+skipped); err != nil {
		return "", err
	}
	err = r.do("XGROUP", "SETID", p.Stream, p.Group, "$").Err()
	return "Skipped " + skipped + ".", err
}

func pauseGroup(r *request, p subject) (string, error) {
	err := r.xq().Pause(string(p.Stream), string(p.Group))
	return "Paused consumer group " + p.Group.String() + ".", err
}

func resumeGroup(r *request, p subject) (string, error) {
	err := r.xq().Resume(string(p.Stream), string(p.Group))
	return "Resumed consumer group " + p.Group.String() + ".", err
}

func removeGroup(r *request, p subject) (string, error) {
	s, g, err := r.streamWithGroup(p)
	if err != nil {
		return "", err
	}
	text := "Delete consumer group " + p.Group.String() + " with " + display.Count(g.Pending, "pending entry", "pending entries") + "? The entries remain in the stream."
	if reruns := s.Reruns(g); reruns != "" {
		text += " Its active consumers can create it again, and would then run " + reruns + " again."
	}
	if err := r.confirm(text, "Delete group"); err != nil {
		return "", err
	}
	err = r.do("XGROUP", "DESTROY", p.Stream, p.Group).Err()
	return "Deleted consumer group " + p.Group.String() + ".", err
}

// removeConsumer asks for confirmation if the consumer has pending entries, because they are dropped as if acknowledged. A work queue
// releases them instead.
func removeConsumer(r *request, p subject) (string, error) {
	name := display.Text(r.URL.Query().Get("consumer"))
	g, err := r.group(p)
	if err != nil {
		return "", err
	}
	at := slices.IndexFunc(g.Consumers, func(c overview.Consumer) bool { return c.Name == name })
	if at < 0 {
		return "", errors.New("the group has no consumer " + name.String())
	}
	if many := g.Consumers[at].Pending; many > 0 && !g.IsQueue() {
		holds := display.Count(many, "pending entry", "pending entries")
		if err := r.confirm("Delete consumer "+name.String()+" with "+holds+"? They will not be redelivered.", "Delete consumer"); err != nil {
			return "", err
		}
	}
	n, err := r.do("XGROUP", "DELCONSUMER", p.Stream, p.Group, name).Int()
	if g.IsQueue() {
		return "Deleted consumer " + name.String() + " and released " + display.Count(n, "entry", "entries") + ".", err
	}
	return "Deleted consumer " + name.String() + " with " + display.Count(n, "pending entry", "pending entries") + ".", err
}

// lastDelivered returns the last-delivered ID of a group.
func (r *request) lastDelivered(p subject) (string, error) {
	last, err := r.lastIDs(p)
	if err != nil {
		return "", err
	}
	for _, g := range last {
		if g.name == p.Group {
			return g.id, nil
		}
	}
	return "", errors.New("there is no consumer group " + p.Group.String())
}

// target returns the consumer that was typed into the form or selected from its list.
func (r *request) target() (display.Text, error) {
	if name := r.PostFormValue("name"); name != "" {
		return display.Text(name), nil
	}
	name, err := url.QueryUnescape(r.PostFormValue("consumer"))
	if err != nil || name == "" {
		return "", errors.New("select the consumer to assign the entries to")
	}
	return display.Text(name), nil
}

// seenSlack is how far the idle time of a consumer on this node may differ from that on the partition's leader.
const seenSlack = time.Second
