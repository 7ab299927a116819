package console_test

import (
	"fmt"
	"net/http"
	"net/url"
	"testing"

	"github.com/millrace-io/millrace/internal/testing/must"
	"github.com/millrace-io/millrace/internal/testing/suite"
)

func TestConsoleCountsWhatASettingDeletes(t *testing.T) {
	suite.Heavy(t, suite.NoRace, "slow with -race; it sends its commands one at a time")
	_, c, r := TopicConsole(t)
	for i := range 10 {
		c.Must(t, fmt.Sprintf("XADD s %d f v", i+1))
		c.Must(t, "XADD t * k 1")
	}
	c.Must(t, "XADD s * f v")
	c.Must(t, "XGROUP CREATE s g 0")
	c.Must(t, "XREADGROUP GROUP g ann COUNT 3 STREAMS s >")
	r.Shows("/stream?key=s&entries=4", "This deletes 7 of 11 entries.")
	for settings, want := range map[string]string{
		"s&entries=4": "deletes 7 of 11", "s&entries=4&age=1": "deletes 10 of 11", "s&entries=&size=0.000001": "deletes about 11 of 11",
		"s&entries=0&acked=on": "deletes up to 3 of 11", "s&entries=11&size=0.009999": "Applied",
		"t&entries=4": "deletes 6 of 10", "t&entries=&size=0.000001": "deletes about 10 of 10",
	} {
		r.Submits("/stream/keep?key="+settings[:1], settings[2:], want)
	}
	r.Submits("/group/policy?key=s&group=g", "wait=&unread=0.001", "has 3 pending entries")
	r.Submits("/stream/remove?key=s", "", "with 11 entries")
	r.Submits("/stream/keep?key=s", "yes=yes&entries=4", "Applied")
	r.Submits("/stream/remove?key=s", "", "with 4 entries")
	c.Must(t, "SADD set a b")
	r.Submits("/key/delete?key=set", "", "2 members")
	for _, command := range []string{"XADD s * minid 1797777130", "XRANGE s 1797777130000 +", "SET k 1797777130 EXAT 1797777130"} {
		r.Says(r.Open("/run", url.Values{"command": {command}}), "(warning)", false)
	}
}

func TestConsoleUsesTheTimeZoneOfTheViewer(t *testing.T) {
	_, c, r := TopicConsole(t)
	c.Must(t, "XADD s 1577880000000 f v") // 2020-01-01 12:00 UTC
	base, err := url.Parse(r.Base)
	must.OK(t, err)
	r.HTTP.Jar.SetCookies(base, []*http.Cookie{{Name: "millrace-zone", Value: "330:Not/Installed"}})
	r.Shows("/stream?key=s", "1 Jan 2020 17:30", "Time zone: UTC+05:30")
	r.Shows("/entry?key=s&id=1577880000000-0", "1 Jan 2020 17:30")
	r.Shows("/history?day=2020-01-01", "00:00 UTC+05:30")
	r.Submits("/stream/trim?key=s", "since=2020-01-01T17:30", "Nothing to trim")
	r.Submits("/stream/trim?key=s", "since=2020-01-01T17:31", "Trim 1 entry")
}

// An action that deletes has no effect, and claims none, if the user lacks a permission for any part.
func TestDeniedDeletionChangesNothing(t *testing.T) {
	suite.Heavy(t, suite.NoRace, "slow with -race; it sends its commands one at a time")
	_, c, r := TopicConsole(t)
	for _, command := range []string{
		"XADD open 1 f v", "XADD s 1 f v", "XADD s 2 f v", "XGROUP CREATE s g 0", "XREADGROUP GROUP g ann COUNT 1 STREAMS s >",
		"XQ.SCHEDULE s later IN 3600000 * f v", "XADD t * k 1", "ACL SETUSER default resetkeys %R~* ~open",
	} {
		c.Must(t, command)
	}
	state := func() string {
		return fmt.Sprint(c.Must(t, "DUMP open"), c.Must(t, "DUMP s"), c.Must(t, "TTL s"), c.Must(t, "XLEN t"))
	}
	before := state()
	for path, form := range map[string]string{
		"/letters/chosen":                        "do=delete&letter=db%3D0%26key%3Dopen%26id%3D1-0&letter=db%3D0%26key%3Ds%26id%3D1-0",
		"/stream/delete?key=s&id=1-0":            "id=1-0",
		"/stream/trim?key=s":                     "keep=0",
		"/stream/trim?key=t":                     "keep=0",
		"/stream/remove?key=s":                   "",
		"/stream/remove?key=t":                   "",
		"/stream/cancel?key=s":                   "name=later",
		"/stream/keep?key=s":                     "entries=0",
		"/group/skip?key=s&group=g":              "",
		"/group/remove?key=s&group=g":            "",
		"/group/drop?key=s&group=g&consumer=ann": "",
		"/group/pending?key=s&group=g":           "do=acknowledge&all=yes",
		"/key/delete?key=s":                      "",
	} {
		r.Submits(path, "yes=yes&"+form, "permission")
		if state() != before {
			t.Fatalf("%s has changed data", path)
		}
	}
	c.Must(t, "ACL SETUSER default ~*")
	c.Must(t, "SET text v")
	r.Submits("/letters/chosen", "yes=yes&do=delete&letter=db%3D0%26key%3Dopen%26id%3D1-0&letter=db%3D0%26key%3Dtext%26id%3D1-0",
		"Before that: Deleted 1 dead letter.")
}
