package console

import (
	"net/http"
	"regexp"
	"strconv"
	"time"
)

// zoneCookie is set by live.js to the browser's offset from UTC in minutes and the name of its time zone.
const zoneCookie = "millrace-zone"

var zonePattern = regexp.MustCompile(`^(-?\d{1,3}):([\w/+-]{1,64})$`)

// zoneOf returns the viewer's time zone, or the node's if the browser has not reported one. For a zone
// that the node does not know, it returns the browser's current offset.
func zoneOf(r *http.Request) *time.Location {
	cookie, err := r.Cookie(zoneCookie)
	if err != nil {
		return time.Local
	}
	m := zonePattern.FindStringSubmatch(cookie.Value)
	if m == nil {
		return time.Local
	}
	if zone, err := time.LoadLocation(m[2]); err == nil {
		return zone
	}
	minutes, _ := strconv.Atoi(m[1]) // matched by zonePattern
	offset := time.Now().In(time.FixedZone("", 60*minutes)).Format("-07:00")
	return time.FixedZone("UTC"+offset, 60*minutes)
}

// now returns the current time in the viewer's time zone.
func (r *request) now() time.Time { return time.Now().In(r.zone) }

// zoneName names the time zone of now.
func zoneName(now time.Time) string {
	if now.Location() == time.Local {
		return now.Format("MST")
	}
	return now.Location().String()
}
