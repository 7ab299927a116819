package console

import (
	"cmp"
	"crypto/rand"
	"crypto/sha256"
	"encoding/hex"
	"errors"

	"github.com/millrace-io/millrace/internal/display"
	"github.com/millrace-io/millrace/internal/redisconn"
)

// newPassword is the data of once.html. The password appears only in that response, and never in a URL, a cookie or a log.
type newPassword struct {
	User     display.Text
	Password string
}

var oncePage = &page{name: "once", nav: "/users"}

// changeUser applies the edits in the form to the user's current rules, and generates a new password if requested.
func changeUser(r *request) (string, error) {
	name := display.Text(r.URL.Query().Get("user"))
	now, err := r.user(string(name))
	switch creates := r.PostFormValue(shownField) == ""; {
	case err != nil:
		return "", err
	case creates && now != nil:
		return "", errors.New("user " + name.String() + " already exists")
	case !creates && now == nil:
		return "", errors.New("there is no user " + name.String())
	case now != nil:
		self, _ := r.do("ACL", "WHOAMI").Text() // without permission, the login has the name
		now.IsYou = string(name) == cmp.Or(self, r.logins.user(r.Request))
	}
	f := newUserForm(r.PostForm, name, now)
	switch {
	case f.Wrong != "":
		return "", errors.New(f.Wrong)
	case f.Command == "":
		return "Nothing to change: these are the current permissions.", nil
	case f.LocksOut:
		q := &question{Text: "Remove your own permission to change users?", Button: "Save and lock me out", Note: "You are logged in as " + name.String() +
			". Only another user with ACL SETUSER can undo this. If there is none, create one first."}
		if err := q.ask(r); err != nil {
			return "", err
		}
	}
	words, err := split(f.Command)
	if err != nil {
		return "", err
	}
	password := ""
	if f.Password {
		password = rand.Text()
		hash := sha256.Sum256([]byte(password))
		words = append(words, "resetpass", "#"+hex.EncodeToString(hash[:]))
	}
	if err := r.do(words[0], redisconn.Args(words[1:])...).Err(); err != nil {
		return "", err
	}
	if password != "" {
		return "", &outcome{message: "Saved user " + name.String() + " with a new password.", page: oncePage, title: "New password", data: newPassword{name, password}}
	}
	return "Saved user " + name.String() + ".", nil
}

// switchUser enables or disables a user.
func switchUser(r *request) (string, error) {
	name := display.Text(r.URL.Query().Get("user"))
	if now, err := r.user(string(name)); err != nil || now == nil {
		return "", cmp.Or(err, errors.New("there is no user "+name.String()))
	}
	if r.PostFormValue("on") != "" {
		return "Enabled user " + name.String() + ".", r.do("ACL", "SETUSER", name, "on").Err()
	}
	return "Disabled user " + name.String() + ".", r.do("ACL", "SETUSER", name, "off").Err()
}

func deleteUser(r *request) (string, error) {
	name := display.Text(r.PostFormValue("user"))
	clients := ""
	if p, err := r.presence(); err == nil && p != nil && p.user(name).Clients > 0 {
		clients = " and disconnect its " + display.Count(p.user(name).Clients, "client", "clients")
	}
	if err := r.confirm("Delete user "+name.String()+clients+"?", "Delete "+name.Short()); err != nil {
		return "", err
	}
	n, err := r.do("ACL", "DELUSER", name).Int()
	if err == nil && n == 0 {
		return "", errors.New("there is no user " + name.String())
	}
	return "Deleted user " + name.String() + ".", err
}

// logOutOther ends a browser's login on any node.
func logOutOther(r *request) (string, error) {
	user := display.Text(r.PostFormValue("user"))
	ended, err := r.do("CLIENT", "KILL", "ID", r.PostFormValue("id")).Int()
	if err == nil && ended == 0 {
		return user.String() + " was already logged out.", nil
	}
	return "Logged out " + user.String() + ".", err
}
