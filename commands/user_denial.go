//lint:file-ignore ST1005 These error strings must match Redis, because clients compare them.

package commands

import (
	"errors"

	"github.com/millrace-io/millrace/internal/clients/acl"
)

// Denial is the error for a command that the user has no permission to run.
type Denial struct {
	User, Command string
	Reason        acl.Reason
	argument      string // the key or channel
	option        []byte // the option that precedes a key pattern; nil if argument is not a pattern
}

// Error returns the reply. It does not reveal which keys exist.
func (d *Denial) Error() string {
	switch {
	case d.option != nil:
		return deniedOption(d.option, "due to insufficient ACL permissions.").Error()
	case d.Reason == acl.NoKey:
		return "NOPERM No permissions to access a key"
	case d.Reason == acl.NoChannel:
		return "NOPERM No permissions to access a channel"
	}
	return "NOPERM " + d.Explain()
}

// Explain returns the text of ACL DRYRUN.
func (d *Denial) Explain() string {
	switch d.Reason {
	case acl.NoKey:
		return "User " + d.User + " has no permissions to access the '" + d.argument + "' key"
	case acl.NoChannel:
		return "User " + d.User + " has no permissions to access the '" + d.argument + "' channel"
	}
	return "User " + d.User + " has no permissions to run the '" + d.Command + "' command"
}

// InExec returns the error for a queued command whose permission was revoked before EXEC.
func (d *Denial) InExec() error {
	reason := "no permission to execute the command or subcommand"
	switch d.Reason {
	case acl.NoKey:
		reason = "no permission to touch the specified keys"
	case acl.NoChannel:
		reason = "no permission to access one of the channels used as arguments"
	}
	return errors.New("NOPERM ACLs rules changed between the moment the transaction was accumulated and the EXEC call. " +
		"This command is no longer allowed for the following reason: " + reason)
}

// logged returns the reason and the object for ACL LOG.
func (d *Denial) logged() (reason, object string) {
	switch d.Reason {
	case acl.NoKey:
		return "key", d.argument
	case acl.NoChannel:
		return "channel", d.argument
	}
	return "command", d.Command
}
