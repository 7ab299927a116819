package console_test

import (
	"fmt"
	"strings"
	"testing"

	"github.com/millrace-io/millrace/internal/testing/waittest"
)

func TestConsoleNamesExpiryAsACause(t *testing.T) {
	c, r := emptyConsole(t)
	c.Must(t, "XGROUP CREATE jobs g 0 MKSTREAM")
	c.Must(t, "XQ.SET jobs GROUP g ACKWAIT 60000 DEADLETTER 3 {jobs}.dead EXPIRE 1000")
	c.Must(t, "XADD jobs 1500000000000 f v")
	c.Do(t, "XREADGROUP GROUP g ann STREAMS jobs >")
	waittest.Until(t, "the dead letter is listed", func() bool { return strings.Contains(r.Open("/letters", nil), "Redrive 1") })
	for _, path := range []string{"/letters", "/stream?key={jobs}.dead", "/job?key=jobs&group=g&id=1500000000000-0"} {
		r.Shows(path, "expired before it was finished")
		r.Says(r.Open(path, nil), "delivery limit reached", false)
	}
}

func TestConsoleSearchesDeadLettersByPattern(t *testing.T) {
	c, r := emptyConsole(t)
	c.Must(t, "XGROUP CREATE jobs g 0 MKSTREAM")
	c.Must(t, "XQ.SET jobs GROUP g ACKWAIT 60000 DEADLETTER 3 {jobs}.dead")
	for i, kind := range []string{"order.paid", "mail.sent"} {
		c.Must(t, fmt.Sprintf("XADD jobs %d type %s", i+1, kind))
	}
	c.Must(t, "XREADGROUP GROUP g ann STREAMS jobs >")
	c.Must(t, "XNACK jobs g FATAL IDS 2 1 2")
	waittest.Until(t, "the dead letters are listed", func() bool { return strings.Contains(r.Open("/letters", nil), "Redrive 2") })
	page := r.Open("/letters?text=type%3Dorder.*", nil)
	r.Says(page, "<mark><bdi>order.paid", true)
	r.Says(page, "mail.sent", false)
}

func TestConsoleReportsADeletedDeadLetter(t *testing.T) {
	c, r := emptyConsole(t)
	c.Must(t, "XGROUP CREATE jobs g 0 MKSTREAM")
	c.Must(t, "XQ.SET jobs GROUP g ACKWAIT 60000 DEADLETTER 3 {jobs}.dead HISTORY 600000")
	c.Must(t, "XADD jobs 1 f v")
	c.Must(t, "XREADGROUP GROUP g ann STREAMS jobs >")
	c.Must(t, "XNACK jobs g FATAL IDS 1 1")
	const job = "/job?key=jobs&group=g&id=1-0"
	waittest.Until(t, "the job is dead", func() bool { return strings.Contains(r.Open(job, nil), "Show dead letter") })
	c.Must(t, "XTRIM {jobs}.dead MAXLEN 0")
	page := r.Open(job, nil)
	r.Says(page, "no longer has its dead letter", true)
	r.Says(page, "Retry job", false)
	r.Says(page, "Show dead letter", false)
	r.Shows("/letters?open=db%3D0%26key%3D{jobs}.dead%26id%3D1-0", "has been redriven or deleted")
}
