package console

import (
	"net/http"
	"strings"

	"github.com/millrace-io/millrace/internal/display"
)

// browserLogin is a browser that is logged in on some node, as shown by CLIENT LIST.
type browserLogin struct {
	ID, From string
	User     display.Text
	Age      float64 // seconds
	IsYou    bool
}

// loginPrefix starts the client name of the connection that a logged-in browser holds. The browser's name, such as Firefox, follows.
const loginPrefix = ClientName + "/"

// otherBrowser is the name for any unrecognized browser.
const otherBrowser = "other"

// loginName returns the connection name for a browser that logs in.
func loginName(r *http.Request) string {
	for _, b := range []struct{ sign, name string }{{"Edg/", "Edge"}, {"Firefox/", "Firefox"}, {"Chrome/", "Chrome"}, {"Safari/", "Safari"}} { // order matters: Edge also claims to be Chrome, and Chrome to be Safari
		if strings.Contains(r.UserAgent(), b.sign) {
			return loginPrefix + b.name
		}
	}
	return loginPrefix + otherBrowser
}

// browserLoginOf returns the browser login that holds the client connection c. ok is false if c belongs to no browser login.
func browserLoginOf(c *client) (s browserLogin, ok bool) {
	browser, ok := strings.CutPrefix(string(c.Name), loginPrefix)
	s = browserLogin{ID: c.ID, From: hostOf(string(c.Address)), User: c.User, Age: c.Age}
	if browser != otherBrowser {
		s.From += ", " + display.Text(browser).Short()
	}
	return s, ok
}
