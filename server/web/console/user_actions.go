package console

import (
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

// changeUser runs the command that the form previewed, and generates a new password if requested.
func changeUser(r *request) (string, error) {
	words, err := split(r.PostFormValue("command"))
	if err != nil || len(words) < 3 || words[0] != "ACL" || words[1] != "SETUSER" {
		return "", errors.New("the form does not contain an ACL SETUSER command")
	}
	name, password := display.Text(words[2]), ""
	if r.PostFormValue("password") != "" {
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
