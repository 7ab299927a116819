package commands_test

import (
	"testing"

	"github.com/millrace-io/millrace/commands"
	"github.com/millrace-io/millrace/commands/commandstest"
)

// Redis 8 allows comments, and Valkey writes alldbs.
func TestACLFileOfNewerServers(t *testing.T) {
	const text = "# the shop\n  #user bob on\nuser ann on nopass sanitize-payload ~* &* alldbs +@all -@array\n"
	var got []commands.UserChange
	err := commands.NewUsers(commandstest.Table()).Load("users.acl", text, func(changes ...commands.UserChange) error {
		got = changes
		return nil
	})
	if err != nil || len(got) != 1 || got[0].Name != "ann" || got[0].Rules != "on nopass sanitize-payload ~* &* +@all -@array" {
		t.Errorf("%+v, %v", got, err)
	}
}
