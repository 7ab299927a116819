//go:build gate

package integration

import (
	"net/url"
	"strings"
	"testing"
)

// The users page creates a user and shows the password once. It is hidden from users who lack permission to manage users.
func TestConsoleUsers(t *testing.T) {
	t.Parallel()
	p := serve(t, t.TempDir())
	c := p.client()
	mustDo(t, c, "XADD", "orders", "*", "f", "v")
	b := browse(t, p.console())
	b.open("/users?user=carol")
	b.fill("main [name=keys]", "orders")
	b.click("[value=look]")
	b.press("Preview command")
	b.waitForText("ACL SETUSER carol on -@all +@read")
	b.waitForText("Not applied yet.")
	b.press("Create carol")
	b.waitForText("New password for carol")
	password := ask[string](b, `document.querySelector("main pre").textContent`)
	mustDo(t, p.as("carol", password), "XLEN", "orders")
	b.press("Back to users")
	b.waitForText("Edit carol")
	for where, text := range map[string]string{"page": b.text(), "address": ask[string](b, `location.href`), "log": p.log()} {
		if strings.Contains(text, password) {
			t.Errorf("the password is in the %s", where)
		}
	}

	b.open("/login?to=" + url.QueryEscape(at("/stream", "orders", "")))
	b.fill("[name=user]", "carol")
	b.fill("[name=password]", password+"\r")
	b.waitForText("Log out")
	b.waitForText("First entry")
	for _, button := range []string{"Users", "Add entry", "Create group", "Trim or delete"} {
		if strings.Contains(b.text(), button) {
			t.Errorf("a user who may only read sees %q", button)
		}
	}
	b.press("Log out")
	b.waitForText("Use the same credentials")
}
