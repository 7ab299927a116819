package console

import (
	"slices"
	"strings"
	"time"

	"github.com/millrace-io/millrace/internal/display"
	"github.com/millrace-io/millrace/internal/redisconn"
)

// denial is an ACL LOG entry.
type denial struct {
	User  display.Text // "" if no such user exists, since the name may be a password typed in the wrong field
	What  display.Text // the command or the key
	Why   string
	From  display.Text
	Times int64
	Last  time.Time
}

// maxDenials is the maximum number of denials on the page.
const maxDenials = 20

// denials returns the latest denials. users lists the names of all users.
func (r *request) denials(users []string) ([]denial, error) {
	log, err := r.do("ACL", "LOG", maxDenials).Slice()
	var all []denial
	for _, raw := range log {
		has := redisconn.FieldsOf(raw) // go-redis' ACLLog fails if a client's name contains "="
		client := readClient(has.Text("client-info"))
		d := denial{User: textOf(has["username"]), From: client.Address}
		d.Times = has.Int("count")
		d.Last = time.UnixMilli(has.Int("timestamp-last-updated"))
		if !slices.Contains(users, string(d.User)) {
			d.User = ""
		}
		switch object := textOf(has["object"]); has.Text("reason") {
		case "command":
			d.What, d.Why = display.Text(strings.ToUpper(strings.ReplaceAll(string(object), "|", " "))), "command not permitted"
		case "key":
			d.What, d.Why = client.Last+" "+object, "key not permitted"
		case "channel":
			d.What, d.Why = client.Last+" "+object, "channel not permitted"
		case "auth":
			d.Why = "wrong password"
			if d.User == "" {
				d.Why = "unknown user"
			}
		default:
			d.Why = "client certificate matches no user"
		}
		all = append(all, d)
	}
	return all, err
}
