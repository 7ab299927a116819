//go:build gate

package web

import (
	"net/url"
	"strings"
	"testing"

	"github.com/millrace-io/millrace/integration/node"
	"github.com/millrace-io/millrace/integration/node/browser"
)

// The users page creates a user and shows the password once. It is hidden from users who lack permission to manage users.
func TestConsoleUsers(t *testing.T) {
	t.Parallel()
	p := startConsole(t)
	c := p.Client()
	node.MustDo(t, c, "XADD", "orders", "*", "f", "v")
	b := browser.Open(t, p.Console())
	b.Open("/users?user=carol")
	b.Fill("main [name=keys]", "orders")
	b.Click("[value=look]")
	b.Press("Preview command")
	b.WaitForText("ACL SETUSER carol on -@all +@read")
	b.WaitForText("Not applied yet.")
	b.Shoot("user-form")
	b.Press("Create carol")
	b.WaitForText("New password for carol")
	password := browser.Ask[string](b, `document.querySelector("main pre").textContent`)
	node.MustDo(t, p.ClientAs("carol", password), "XLEN", "orders")
	b.Press("Back to users")
	b.WaitForText("Edit carol")
	for where, text := range map[string]string{"page": b.Text(), "address": browser.Ask[string](b, `location.href`), "log": p.Log()} {
		if strings.Contains(text, password) {
			t.Errorf("the password is in the %s", where)
		}
	}

	b.Open("/login?to=" + url.QueryEscape(at("/stream", "orders", "")))
	b.Fill("[name=user]", "carol")
	b.Fill("[name=password]", password+"\r")
	b.WaitForText("Log out")
	b.WaitForText("First entry")
	for _, button := range []string{"Users", "Add entry", "Create group", "Trim or delete"} {
		if strings.Contains(b.Text(), button) {
			t.Errorf("a user who may only read sees %q", button)
		}
	}
	b.Press("Log out")
	b.WaitForText("Use the same credentials")
}
