package server

import (
	"errors"
	"fmt"
	"io"
	iofs "io/fs"
	"log/slog"
	"os"

	"github.com/millrace-io/millrace/commands"
	"github.com/millrace-io/millrace/internal/textfile"
	"github.com/millrace-io/millrace/server/config"
)

func (no node) Users() *commands.Users { return no.n.users }

func (no node) LogUsers(changes ...commands.UserChange) error {
	if err := no.n.readOnly(); err != nil {
		return err
	}
	return no.n.partitions.LogUsers(changes...)
}

// changeOwnPassword implements CONFIG SET requirepass, which sets the default user's password on all nodes. Until all nodes support
// replicated users, it applies to this node only.
func (n *Node) changeOwnPassword(c *config.Config) error {
	if n.partitions.Allows(n.outside.Table.InternalLevel(commands.ChangeUsers()), "") != nil {
		n.users.SetOwnPassword(c.RequirePass)
		return nil
	}
	return n.users.ChangePassword(c.RequirePass, node{n}.LogUsers)
}

// loadUsers loads the users from the ACL file or a redis.conf, if the node or cluster has none yet, or if the settings request that at
// every start.
func (n *Node) loadUsers() error {
	return n.loadUsersOf(n.live.Config(), n.partitions.LogUsers, n.logger)
}

// loadUsersOf is loadUsers for any settings. It passes the changes to log.
func (n *Node) loadUsersOf(c *config.Config, log commands.LogUsers, logger *slog.Logger) error {
	name, text := sourceOf(c), c.FirstUsers()
	switch {
	case c.ACLFile != "" && text != "":
		return fmt.Errorf("users are defined in %s and aclfile is also set: use only one of them", name)
	case c.ACLFile != "":
		var err error
		name = c.ACLFile
		text, err = readACLFile(name)
		if errors.Is(err, iofs.ErrNotExist) {
			return fmt.Errorf("%w: create an empty file, or unset aclfile", err)
		} else if err != nil {
			return err
		}
	}
	if text == "" || c.ACLFileLoad == config.ACLFileFirst && !n.users.Untouched() {
		return nil
	}
	logger.Info("loading users from file", "path", name)
	return n.users.Load(name, text, log)
}

func (no node) ACLFile() string { return no.n.live.Config().ACLFile }

// maxACLFile bounds how much of an ACL file is read.
const maxACLFile = 64 << 20

func (no node) ReadACLFile() (string, error) { return readACLFile(no.ACLFile()) }

func readACLFile(path string) (string, error) {
	f, err := os.Open(path)
	if err != nil {
		return "", fmt.Errorf("read ACL file: %w", err)
	}
	defer f.Close()
	text, err := io.ReadAll(io.LimitReader(f, maxACLFile+1))
	if err == nil && len(text) > maxACLFile {
		err = fmt.Errorf("%s is larger than 64 MB", path)
	}
	return string(textfile.Plain(text)), err
}

// WriteACLFile atomically replaces the ACL file.
func (no node) WriteACLFile(text string) error {
	return config.ReplaceFile(no.ACLFile(), []byte(text))
}
