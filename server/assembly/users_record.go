package assembly

import (
	"bytes"
	"context"
	"crypto/sha256"
	"encoding/json"
	"fmt"
	"path/filepath"
	"sync"
	"time"

	"github.com/millrace-io/millrace/commands"
)

const (
	usersRecordName    = "users.json"
	usersRecordVersion = 1
)

// usersRecord remembers which credentials a node's configuration has had. With it, a start can tell a
// change of the configuration, which applies, from credentials that the log has revoked since.
type usersRecord struct {
	password string // the key of this start's requirepass in Passwords, or "" if there is none

	mu      sync.Mutex // guards the fields below, and the file
	content usersJSON
	stored  []byte // nil if the file does not exist
}

// usersJSON is the format of users.json.
type usersJSON struct {
	Version int `json:"version"`
	// File is the ACL file as the node last loaded or saved it. It is nil if that is unknown.
	File *usersFile `json:"file,omitempty"`
	// Passwords has an element for each requirepass that the node has started with. Its key is the
	// SHA-256 hash of the node ID and the password.
	Passwords map[string]commands.Overridden `json:"requirepass,omitempty"`
	// Digest is Users.Digest after the last change that the node has applied.
	Digest string `json:"digest,omitempty"`
}

// usersFile is the content of an ACL file, or the user lines of a redis.conf. It is immutable once it is recorded.
type usersFile struct {
	Source string             `json:"source,omitempty"` // empty if no file is configured
	Users  commands.FileUsers `json:"users,omitempty"`
	// Removals is what edits have removed from the file. Version 0.9.0 ignores it.
	Removals commands.Removals `json:"removals,omitempty"`
}

func (f *usersFile) users() commands.FileUsers {
	if f == nil {
		return nil
	}
	return f.Users
}

func (f *usersFile) removals() commands.Removals {
	if f == nil {
		return nil
	}
	return f.Removals
}

// loadOf describes the load of next, which follows f. f may be nil.
func (f *usersFile) loadOf(next *usersFile) commands.FileLoad {
	return commands.FileLoad{Users: next.Users, Before: f.users(), Removals: f.removals()}
}

func (r *usersRecord) file() *usersFile {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.content.File
}

// openUsers reads the record, and applies requirepass accordingly.
func (n *Node) openUsers() (err error) {
	r, dir := &n.usersRecord, n.disk.DataDir
	if r.stored, err = dir.File(usersRecordName).Read(); err != nil {
		return err
	}
	r.content = usersJSON{Version: usersRecordVersion, Passwords: map[string]commands.Overridden{}}
	if r.stored != nil && (json.Unmarshal(r.stored, &r.content) != nil || r.content.Version != usersRecordVersion) {
		return fmt.Errorf("%s is damaged, or from a newer version: check that requirepass and aclfile have no revoked credentials, "+
			"then delete the file", filepath.Join(dir.Dir(), usersRecordName))
	}
	if password := n.live.Config().RequirePass; password != "" {
		r.password = fmt.Sprintf("%x", sha256.Sum256([]byte(dir.Node().ID+password)))
		n.users.ResumeOwnPassword(password, r.content.Passwords[r.password])
	}
	return nil
}

// knowsUsers reports whether a starting node has the users that it had when it stopped. Its snapshot may
// lack later changes, which it applies only with a quorum.
func (n *Node) knowsUsers() bool {
	n.usersRecord.mu.Lock()
	defer n.usersRecord.mu.Unlock()
	return n.usersRecord.content.Digest == n.users.Digest()
}

// checkReportEvery is short, because a backup lacks a requirepass that is not reported yet.
const checkReportEvery = time.Second

// recordChanges records the changes that other nodes make to the users, until ctx ends. It also repeats
// the report of requirepass, which a higher feature level, a promotion or a removed member can make due.
func (n *Node) recordChanges(ctx context.Context) {
	report := time.NewTimer(checkReportEvery)
	defer report.Stop()
	for {
		select {
		case <-ctx.Done():
			return
		case <-n.users.Changed():
			n.recordUsers(nil)
		case <-report.C:
			pause := checkReportEvery
			if n.readOnly() == nil && !n.tryReportPassword(ctx, false) {
				pause = time.Minute
			}
			report.Reset(pause)
		}
	}
}

// recordUsers updates the record. The users must be up to date. file is what the node has just loaded
// or saved, or nil. A failure is only logged, so that a node with a full disk starts.
func (n *Node) recordUsers(file *usersFile) {
	r := &n.usersRecord
	r.mu.Lock()
	defer r.mu.Unlock()
	if file != nil {
		r.content.File = file
	}
	if r.password != "" {
		r.content.Passwords[r.password] = n.users.PinOwnPassword()
	}
	r.content.Digest = n.users.Digest()
	if r.stored == nil && r.password == "" && len(r.content.File.users()) == 0 && n.users.Untouched() {
		return // the node has no credentials
	}
	text, err := json.Marshal(r.content)
	if bytes.Equal(text, r.stored) {
		return
	}
	if err == nil {
		err = n.disk.Log.Sync() // after a crash, the log must have the changes that the record counts as applied
	}
	if err == nil {
		err = n.disk.DataDir.File(usersRecordName).Write(text)
	}
	if err != nil {
		n.logger.Warn("cannot record the configured credentials; the next start may accept revoked ones",
			"code", "config-users-not-recorded", "err", err)
		return
	}
	r.stored = text
}
