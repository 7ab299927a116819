package assembly

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	iofs "io/fs"
	"os"
	"time"

	"github.com/millrace-io/millrace/commands"
	"github.com/millrace-io/millrace/internal/state/feature"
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
	case !n.leads():
		if !unrecorded {
			file = nil
		}
	case err != nil:
		return err
	case file.Source == "" && before != nil && before.Source != sourceOf(c): // no file is configured any more
		file = nil
	case unrecorded && !loadsAll(c, file):
		n.warnUnloaded(file)
	default:
		load := before.loadOf(file)
		load.All, load.AtStart = loadsAll(c, file), true
		path := cmp.Or(file.Source, sourceOf(c))
		loaded, err := n.users.Load(load, func(changes ...commands.UserChange) error {
			n.logger.Info("loading users from file", "path", path, "changed", len(changes))
			return n.partitions.LogUsers(changes...)
		})
		if err != nil {
			return err
		}

		file.Removals = loaded.Removals
		if len(loaded.Outdated) > 0 {
			n.logger.Warn("applied only a part of the file's edits, because the rest could restore what these users have lost: "+
				"if the file is current, run ACL LOAD, or restart with --aclfile-load always if no password works",
				"code", "config-users-not-loaded", "path", path, "users", loaded.Outdated)
		}
	}
	n.recordUsers(file)
	n.usersLoaded.Store(true)
	return nil
}

// leads reports whether the node belongs to a primary, whose configuration may change the users.
func (n *Node) leads() bool { return n.role.Get().Role == meta.Leads && !n.partitions.Follows() }

// loadsAll reports whether a start replaces all users with those in the file.
func loadsAll(c *config.Config, file *usersFile) bool {
	return c.ACLFileLoad == config.ACLFileAlways && len(file.users()) > 0
}

// reportWithin is how long a node waits for the log to accept the report of its requirepass.
const reportWithin = 5 * time.Second

// reportPassword records in the log which requirepass is in effect on this node, if that has changed.
// loaded means that the node has just loaded its whole ACL file. The report never raises the feature
// level.
func (n *Node) reportPassword(ctx context.Context, loaded bool) error {
	if level, _ := n.partitions.Levels(); level < feature.UserHistory || !n.leads() {
		return nil
	}
	self, err := n.disk.DataDir.Node().Number()
	if err != nil {
		return err
	}

	report := commands.PasswordReport{Node: fmt.Sprint(self), File: n.usersRecord.file().users(), Loaded: loaded}
	if n.membership != nil {
		for _, member := range n.membership.Cluster.Meta.State().Nodes() {
			report.Members = append(report.Members, fmt.Sprint(member.ID))
		}
	}

	ctx, cancel := context.WithTimeout(ctx, reportWithin)
	defer cancel()
	return n.users.ReportOwnPassword(report, func(args [][]byte) error { return n.partitions.LogUsersCommand(ctx.Done(), args) })
}

// tryReportPassword only logs a failure of reportPassword, so that a node with a full disk starts.
func (n *Node) tryReportPassword(ctx context.Context, loaded bool) (ok bool) {
	err := n.reportPassword(ctx, loaded)
	if err != nil && ctx.Err() == nil {
		n.logger.Warn("cannot record requirepass in the log; retrying within a minute", "code", "config-users-not-recorded", "err", err)
	}
	return err == nil
}

// warnUnloaded warns if the users differ from those of a file that the node has only recorded.
func (n *Node) warnUnloaded(file *usersFile) {
	if len(file.Users) == 0 {
		return
	}
	_, _ = n.users.Load(commands.FileLoad{Users: file.Users, All: true}, func(changes ...commands.UserChange) error { // it changes nothing, so it cannot fail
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
	return &usersFile{Source: source, Users: users}, nil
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

	load := no.n.usersRecord.file().loadOf(file)
	load.All = true
	loaded, err := no.n.users.Load(load, no.LogUsers)
	if err != nil {
		return err
	}

	file.Removals = loaded.Removals
	no.n.recordUsers(file)
	if no.n.readOnly() != nil { // then the load has changed nothing
		return nil
	}
	return no.n.reportPassword(context.Background(), true)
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
	if err != nil {
		return err
	}

	// What the saved file lacks is no removal: a deployment that puts the old file back must not revive it.
	file.Removals = no.n.usersRecord.file().removals()
	no.n.recordUsers(file)
	return nil
}
