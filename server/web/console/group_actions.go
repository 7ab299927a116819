package console

import (
	"errors"
	"net/url"
	"time"

	"github.com/millrace-io/millrace/internal/display"
	"github.com/millrace-io/millrace/streams"
)

// makeGroup creates a group that starts at the first entry, after the last entry, or at a given time.
func makeGroup(r *request, p subject) (_ string, err error) {
	name, from := display.Text(r.PostFormValue("name")), streams.ID{}
	if name == "" {
		return "", errors.New("enter a name for the consumer group")
	}
	switch r.PostFormValue("from") {
	case "new":
		from = streams.MaxID
	case "time":
		if from, err = r.position(r.PostFormValue("at")); err != nil {
			return "", err
		}
	}
	if _, err := r.stream(p); err != nil { // the plan would create a stream that was deleted meanwhile
		return "", err
	}
	create, err := r.planner().CreateGroup(string(p.Stream), string(name), from, nil)
	if err == nil {
		_, err = r.apply(create, "Create consumer group "+name.String()+"?", "Create group")
	}
	return "Created consumer group " + name.String() + ".", err
}

// moveGroup sets the position of a group to a time. Later entries are redelivered, and earlier undelivered entries are skipped.
func moveGroup(r *request, p subject) (string, error) {
	position, err := r.position(r.PostFormValue("at"))
	if err != nil {
		return "", err
	}
	return r.seek(p, position)
}

// skipAll sets the position of a group after the last entry.
func skipAll(r *request, p subject) (string, error) { return r.seek(p, streams.MaxID) }

func (r *request) seek(p subject, position streams.ID) (string, error) {
	seek, err := r.planner().Seek(string(p.Stream), string(p.Group), position)
	if err != nil {
		return "", err
	}
	of := " for consumer group " + p.Group.String() + "?"
	if seek.Entries.N == 0 {
		_, err = r.apply(seek, "Redeliver "+seek.Replayed.String()+of, "Redeliver "+seek.Replayed.String())
		return "Reset the position of " + p.Group.String() + ": " + seek.Replayed.String() + " will be redelivered.", err
	}
	andReplay, andReplayed := "", ""
	if seek.Replayed.N > 0 {
		andReplay, andReplayed = " and redeliver "+seek.Replayed.String(), ", and "+seek.Replayed.String()+" will be redelivered"
	}
	text := "Skip " + seek.Entries.Of("undelivered entry", "undelivered entries") + andReplay + of
	_, err = r.apply(seek, text, "Skip "+seek.Entries.String()+andReplay)
	return "Skipped " + seek.Entries.String() + andReplayed + ".", err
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
	deletion, err := r.planner().DeleteGroup(string(p.Stream), string(p.Group))
	if err == nil {
		_, err = r.apply(deletion, "Delete consumer group "+p.Group.String()+" with "+deletion.Contents+"?", "Delete group")
	}
	return "Deleted consumer group " + p.Group.String() + ".", err
}

func removeConsumer(r *request, p subject) (string, error) {
	name := display.Text(r.URL.Query().Get("consumer"))
	deletion, err := r.planner().DeleteConsumer(string(p.Stream), string(p.Group), string(name))
	if err != nil {
		return "", err
	}
	done, err := r.apply(deletion, "Delete consumer "+name.String()+" with "+deletion.Entries.Of("pending entry", "pending entries")+"?", "Delete consumer")
	if deletion.Effect == "" {
		return "Deleted consumer " + name.String() + " and released " + display.Count(done.Entries, "entry", "entries") + ".", err
	}
	return "Deleted consumer " + name.String() + " with " + display.Count(done.Entries, "pending entry", "pending entries") + ".", err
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
