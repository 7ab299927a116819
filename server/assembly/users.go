package assembly

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	iofs "io/fs"
	"os"

	"github.com/millrace-io/millrace/commands"
	"github.com/millrace-io/millrace/internal/textfile"
	"github.com/millrace-io/millrace/server/cluster/meta"
	"github.com/millrace-io/millrace/server/config"
)

func (no node) Users() *commands.Users { return no.n.users }

func (no node) LogUsers(changes ...commands.UserChange) error {
	if err := no.n.readOnly(); err != nil {
		return err
	}
	defer no.n.recordUsers(nil)
	return no.n.partitions.LogUsers(changes...)
}

// changeOwnPassword implements CONFIG SET requirepass, which sets the default user's password on all nodes.
func (n *Node) changeOwnPassword(c *config.Config) error {
	return n.users.ChangePassword(c.RequirePass, node{n}.LogUsers)
}

// loadUsers applies the ACL file, or the users in a redis.conf, at startup. A standby gets its users
// from the primary instead.
func (n *Node) loadUsers() error {
	c := n.live.Config()
	file, err := n.configuredUsers(c)
	before := n.usersRecord.file()
	unrecorded := before == nil && !n.users.Untouched() // the node has just joined, or was upgraded or restored
	switch {
	case n.role.Get().Role != meta.Leads || n.partitions.Follows():
		if !unrecorded {
			file = nil
		}
	case err != nil:
		return err
	case file.Source == "" && before != nil && before.Source != sourceOf(c): // no file is configured any more
		file = nil
	default:
		load := commands.FileLoad{Users: file.Users, Before: before.users(), AtStart: true}
		load.All = c.ACLFileLoad == config.ACLFileAlways && len(file.Users) > 0
		if unrecorded && !load.All {
			n.warnUnloaded(file)
			break
		}
		err = n.users.Load(load, func(changes ...commands.UserChange) error {
			n.logger.Info("loading users from file", "path", cmp.Or(file.Source, sourceOf(c)), "changed", len(changes))
			return n.partitions.LogUsers(changes...)
		})
		if err != nil {
			return err
		}
	}
	n.recordUsers(file)
	n.usersLoaded.Store(true)
	return nil
}

// warnUnloaded warns if the users differ from those of a file that the node has only recorded.
func (n *Node) warnUnloaded(file *usersFile) {
	if len(file.Users) == 0 {
		return
	}
	_ = n.users.Load(commands.FileLoad{Users: file.Users, All: true}, func(changes ...commands.UserChange) error { // it changes nothing, so it cannot fail
		n.logger.Warn("keeping the stored users, which differ from those in the file: run ACL LOAD to replace them",
			"code", "config-users-not-loaded", "path", file.Source, "differing", len(changes))
		return nil
	})
}

// configuredUsers returns the users in the ACL file or a redis.conf.
func (n *Node) configuredUsers(c *config.Config) (*usersFile, error) {
	switch text := c.FirstUsers(); {
	case c.ACLFile != "" && text != "":
		return nil, fmt.Errorf("users are defined in %s and aclfile is also set: use only one of them", sourceOf(c))
	case text != "":
		return n.parseUsers(sourceOf(c), text)
	case c.ACLFile == "":
		return &usersFile{}, nil
	}
	text, err := readACLFile(c.ACLFile)
	if errors.Is(err, iofs.ErrNotExist) {
		return nil, fmt.Errorf("%w: create an empty file, or unset aclfile", err)
	} else if err != nil {
		return nil, err
	}
	return n.parseUsers(c.ACLFile, text)
}

func (n *Node) parseUsers(source, text string) (*usersFile, error) {
	users, err := n.users.ParseFile(source, text)
	if err != nil {
		return nil, err
	}
	return &usersFile{source, users}, nil
}

// needsPassword reports whether clients must log in. known is false while a starting node may still
// load a password.
func (n *Node) needsPassword() (needs, known bool) {
	c := n.live.Config()
	known = n.usersLoaded.Load() || n.disk.DataDir.Created() && c.ACLFile == "" && c.FirstUsers() == ""
	return n.users.Initial() == nil, known
}

func (no node) ACLFile() string { return no.n.live.Config().ACLFile }

// maxACLFile bounds how much of an ACL file is read.
const maxACLFile = 64 << 20

// LoadACLFile implements ACL LOAD.
func (no node) LoadACLFile() error {
	text, err := readACLFile(no.ACLFile())
	if err != nil {
		return err
	}
	file, err := no.n.parseUsers(no.ACLFile(), text)
	if err != nil {
		return err
	}
	err = no.n.users.Load(commands.FileLoad{Users: file.Users, Before: no.n.usersRecord.file().users(), All: true}, no.LogUsers)
	if err == nil {
		no.n.recordUsers(file)
	}
	return err
}

func readACLFile(path string) (string, error) {
	f, err := os.Open(path)
	if err != nil {
		return "", fmt.Errorf("read ACL file: %w", err)
	}
	defer f.Close()
	text, err := io.ReadAll(io.LimitReader(f, maxACLFile+1))
	if err != nil {
		return "", err
	}
	if len(text) > maxACLFile {
		return "", fmt.Errorf("%s is larger than 64 MB", path)
	}
	text, err = textfile.Plain(text)
	if err != nil {
		return "", fmt.Errorf("%s %w", path, err)
	}
	return string(text), nil
}

// SaveACLFile implements ACL SAVE. It replaces the file atomically.
func (no node) SaveACLFile() error {
	text := no.n.users.Text()
	if err := config.ReplaceFile(no.ACLFile(), []byte(text)); err != nil {
		return err
	}
	file, err := no.n.parseUsers(no.ACLFile(), text)
	if err == nil {
		no.n.recordUsers(file)
	}
	return err
}
