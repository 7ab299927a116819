package assembly

import (
	"bufio"
	"bytes"
	"fmt"
	"net"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/millrace-io/millrace/commands/commandstest"
	"github.com/millrace-io/millrace/internal/state/feature"
	"github.com/millrace-io/millrace/internal/testing/must"
	"github.com/millrace-io/millrace/internal/testing/ports"
	"github.com/millrace-io/millrace/internal/testing/waittest"
	"github.com/millrace-io/millrace/replication/mesh/meshtest"
	"github.com/millrace-io/millrace/server/backup/offline"
	"github.com/millrace-io/millrace/server/config"
	"github.com/millrace-io/millrace/server/servertest"
	"github.com/millrace-io/millrace/storage"
	"github.com/millrace-io/millrace/storage/vfs"
)

func withPassword(password string) func(*config.Config) {
	return func(c *config.Config) { c.RequirePass = password }
}

// withUsers writes an ACL file from lines such as "ann on >a; bob off". Each user gets all permissions.
func withUsers(t *testing.T, lines string) func(*config.Config) {
	var text strings.Builder
	for line := range strings.SplitSeq(lines, "; ") {
		if line != "" {
			fmt.Fprintf(&text, "user %s ~* &* +@all\n", line)
		}
	}
	path := filepath.Join(t.TempDir(), "users.acl")
	must.OK(t, os.WriteFile(path, []byte(text.String()), 0o600))
	return func(c *config.Config) { c.ACLFile = path }
}

// logins returns which of the tests' credentials work: "open", passwords of default, and other users.
func logins(p *process) string {
	var work []string
	for _, login := range []string{"default:x", "default:y", "default:z", "ann:a", "ann:b", "bob:b"} {
		name, password, _ := strings.Cut(login, ":")
		if p.users.Login([]byte(name), []byte(password)) != nil {
			work = append(work, strings.TrimPrefix(login, "default:"))
		}
	}
	if p.users.Initial() != nil {
		work = slices.Replace(work, 0, 3, "open")
	}
	return strings.Join(work, " ")
}

func TestCredentialsAcrossRestarts(t *testing.T) {
	t.Parallel()
	const empty = "none" // an ACL file without users
	type life struct {
		password, file   string
		always, upgraded bool
		want             string // the logins after the start
		then             string // commands
	}
	for name, lives := range map[string][]life{
		"lines are added, changed and removed": {
			{file: "default on >x; ann on >a", want: "x ann:a"},
			{file: "default on >x; ann on >b; bob on >b", want: "x ann:b bob:b"},
			{file: "default on >y; bob on >b", want: "y bob:b"},
		},
		"the last line is removed": {{file: "ann on >a", want: "open ann:a"}, {file: empty, want: "open"}},
		"the last line is removed, with always": {
			{file: "ann on >a", always: true, want: "open ann:a"}, {file: empty, always: true, want: "open"},
		},
		"unchanged lines undo no command": {
			{file: "ann on >a", want: "open ann:a", then: "ACL DELUSER ann"},
			{file: "ann on >a", want: "open", then: "ACL SETUSER bob on >b"},
			{file: "ann on >a; eve off", want: "open bob:b"},
		},
		"a saved user is removed": {
			{file: empty, want: "open", then: "ACL SETUSER ann on >a; ACL SAVE"}, {file: empty, want: "open"},
		},
		"a file is no longer configured": {{file: "ann on >a", want: "open ann:a"}, {want: "open ann:a"}, {file: empty, want: "open"}},
		"a file is configured later": {
			{want: "open", then: "ACL SETUSER bob on >b"}, {file: "default off; ann on >a", want: "ann:a bob:b"},
		},
		"an upgraded node only records the file": {
			{file: "ann on >a; bob on >b", want: "open ann:a bob:b", then: "ACL DELUSER ann"},
			{file: "ann on >a; bob on >b", upgraded: true, want: "open bob:b"},
			{file: "ann on >a", want: "open"},
		},
		"default's line is removed": {
			{file: "default on >x; ann on >a", want: "x ann:a"}, {file: "ann on >a", want: "ann:a"},
			{file: "ann on >a", password: "y", want: "y ann:a"},
		},
		"default's outdated line is removed": {
			{file: "default on >x", want: "x", then: "AUTH x; CONFIG SET requirepass y"}, {file: empty, want: "y"},
		},
		"default's line is removed in favor of requirepass": {
			{file: "default on >x", password: "y", want: "y"}, {file: empty, password: "y", want: "y"}, {file: empty, password: "y", want: "y"},
		},
		"a load without default's line keeps its password": {
			{file: "ann on >a", want: "open ann:a", then: "CONFIG SET requirepass x; ACL LOAD"},
			{file: "ann on >a", always: true, want: "x ann:a"},
		},
		"an outdated nopass does not open default": {
			{file: "default on nopass", want: "open", then: "CONFIG SET requirepass x"},
			{file: "default on nopass skip-sanitize-payload", want: "x", then: "AUTH x; ACL SETUSER default nopass off"},
			{file: "default on nopass", always: true, want: ""},
		},
		"a new nopass opens default": {{file: "default on >x", want: "x"}, {file: "default on nopass", want: "open"}},
		"requirepass is revoked": {
			{password: "x", want: "x", then: "AUTH x; ACL SETUSER default -flushall"},
			{password: "x", want: "x", then: "AUTH x; CONFIG SET requirepass y"},
			{password: "x", want: "y", then: "AUTH y; SAVE; ACL SETUSER default -flushdb"},
			{password: "x", want: "y"},
		},
		"the file revokes requirepass": {
			{password: "x", file: "default on >y", want: "x"}, {password: "x", file: "default on >z", want: "z"},
		},
		"requirepass changes, and changes back": {{password: "x", want: "x"}, {password: "y", want: "y"}, {password: "x", want: "x"}},
		"requirepass applies if the log has no password": {
			{password: "x", want: "x", then: "AUTH x; CONFIG SET requirepass y; ACL SETUSER default nopass"}, {password: "x", want: "x"},
		},
		"a lost password is recovered": {
			{password: "x", want: "x", then: "AUTH x; CONFIG SET requirepass y"},
			{password: "z", want: "z"},
			{password: "z", want: "z", then: "AUTH z; CONFIG SET requirepass y"},
			{password: "z", want: "y"},
			{password: "x", want: "y"},
		},
		"a change of permissions restores no password": {
			{file: "ann on >a", want: "open ann:a", then: "ACL SETUSER ann resetpass >b"},
			{file: "ann on >a skip-sanitize-payload", want: "open ann:b", then: "ACL DELUSER ann"},
			{file: "ann on >a", want: "open"},
		},
		"a new password enables no user": {
			{file: "ann on >a", want: "open ann:a", then: "ACL SETUSER ann off"},
			{file: "ann on >b", want: "open", then: "ACL SETUSER ann on"},
			{file: "ann on >b", want: "open ann:b"},
		},
		"a new password recreates a user": {
			{file: "ann on >a", want: "open ann:a", then: "ACL DELUSER ann"}, {file: "ann on >a >b", want: "open ann:b"},
		},
		"edits are reversed": {
			{file: "ann on >a", want: "open ann:a"}, {file: "ann on >b", want: "open ann:b"}, {file: "ann on >a", want: "open ann:a"},
			{file: "ann off >a", want: "open"}, {file: "ann on >a", want: "open ann:a"},
			{file: empty, want: "open"}, {file: "ann on >a", want: "open ann:a"},
		},
		"one of two passwords is removed": {{file: "ann on >a >b", want: "open ann:a ann:b"}, {file: "ann on >b", want: "open ann:b"}},
		"a password is removed in favor of a revoked one": {
			{file: "ann on >a", want: "open ann:a", then: "ACL SETUSER ann >b; ACL SETUSER ann <b"},
			{file: "ann on >b", want: "open", then: "ACL LOAD"},
			{file: "ann on >b", want: "open ann:b"},
		},
		"a deployment overwrites a saved file": {
			{file: "ann on >a", want: "open ann:a", then: "ACL DELUSER ann; ACL SAVE"}, {file: "ann on >a", want: "open"},
		},
		"an added nopass does not open default": {
			{file: empty, want: "open", then: "CONFIG SET requirepass x"}, {file: "default on nopass", want: "x"},
		},
		"requirepass replaces a stored password": {
			{want: "open", then: "CONFIG SET requirepass x"}, {password: "y", want: "y"}, {want: "y"},
			{password: "z", want: "z"}, {password: "y", want: "y"}, {want: "y", then: "AUTH y; CONFIG SET requirepass x"}, {want: "x"},
		},
		"a partly refused edit is reversed": {
			{file: "ann on >a", want: "open ann:a", then: "ACL SETUSER ann resetpass >b; ACL SAVE"},
			{file: "ann on >a", want: "open"},
			{file: "ann on >b", want: "open ann:b"},
		},
		"requirepass is removed in favor of the file": {{file: "default on >x", password: "y", want: "y"}, {file: "default on >x", want: "x"}},
		"requirepass is removed":                      {{password: "x", want: "x"}, {want: "open"}},
		"a disabled default is recovered": {
			{want: "open", then: "ACL SETUSER bob on >b; ACL SETUSER default off"},
			{file: "ann on >a; default off", always: true, upgraded: true, want: "ann:a"},
		},
	} {
		t.Run(name, func(t *testing.T) {
			disk := newDisk()
			for i, l := range lives {
				c := servertest.Config(withPassword(l.password))
				if l.file != "" {
					withUsers(t, strings.TrimPrefix(l.file, empty))(c)
				}
				if l.always {
					c.ACLFileLoad = config.ACLFileAlways
				}
				if l.upgraded {
					must.OK(t, disk.Remove(filepath.Join(c.Dir, usersRecordName)))
				}
				p := launch(t, disk, c).awaitReady(t)
				if got := logins(p); got != l.want {
					t.Errorf("start %d accepts %q, want %q", i+1, got, l.want)
				}
				if l.then != "" {
					dial(t, p).Expect(t, strings.ReplaceAll(l.then, "; ", "\n"))
				}
				must.OK(t, p.stop(t))
			}
		})
	}
}

func TestUserIsRemovedFromARedisConf(t *testing.T) {
	t.Parallel()
	disk, path := newDisk(), filepath.Join(t.TempDir(), "redis.conf")
	for _, life := range []struct{ text, want string }{{"user ann on >a\n", "open ann:a"}, {"# no users\n", "open"}} {
		must.OK(t, os.WriteFile(path, []byte(life.text), 0o600))
		c, err := config.LoadRedisServer([]string{path})
		must.OK(t, err)
		c.Dir, c.Addr, c.HTTPAddr, c.LogSegmentBytes = servertest.DataDir, "127.0.0.1:0", "", 256<<10
		p := launch(t, disk, c).awaitReady(t)
		if got := logins(p); got != life.want {
			t.Errorf("with %q, the node accepts %q, want %q", life.text, got, life.want)
		}
		must.OK(t, p.stop(t))
	}
}

func TestCredentialsAreRevokedWhileANodeIsDown(t *testing.T) {
	t.Parallel()
	nodes, disks := threeNodes(t, withPassword("x"), withUsers(t, "ann on >a"))
	must.OK(t, nodes[2].stop(t))
	dial(t, nodes[0]).Expect(t, "AUTH x\nCONFIG SET requirepass y\nACL DELUSER ann")
	log := new(servertest.Log)
	settings := servertest.Config(withPassword("x"), withUsers(t, "ann on >a"), clustered(nodes[0]))
	if got := logins(launchHeard(t, disks[2], settings, log).awaitReady(t)); got != "y" {
		t.Errorf("the restarted node accepts %q, want y", got)
	}
	waittest.Until(t, "the node warns", func() bool { return log.Has("config-password-revoked") })
	settings = servertest.Config(withUsers(t, "ann on >a"), clustered(nodes[0]))
	if got := logins(launchHeard(t, newDisk(), settings, log).awaitReady(t)); got != "y" {
		t.Errorf("a joining node accepts %q, want y", got)
	}
	waittest.Until(t, "that node warns", func() bool { return log.Has("config-users-not-loaded") })
}

func TestStartRepeatsNothingThatTheClusterHasApplied(t *testing.T) {
	t.Parallel()
	nodes, disks := threeNodes(t, withPassword("x"), withUsers(t, "bob on >b"))
	const edited = "user ann on >a ~* &* +@all\nuser bob on >b ~* &* +@all -flushall\n"
	path := nodes[0].live.Config().ACLFile
	must.OK(t, os.WriteFile(path, []byte(edited), 0o600))
	dial(t, nodes[0]).Expect(t, "AUTH x\nACL LOAD\nACL DELUSER ann\nACL SETUSER bob -get\nCONFIG SET requirepass y")

	must.OK(t, nodes[2].stop(t))
	log := new(servertest.Log)
	settings := servertest.Config(clustered(nodes[0]), func(c *config.Config) { c.ACLFile = path })
	restarted := launchHeard(t, disks[2], settings, log).awaitReady(t)
	if got := logins(restarted); got != "y bob:b" {
		t.Errorf("the restarted node accepts %q, want y bob:b", got)
	}
	dial(t, restarted).Expect(t, "AUTH bob b\nGET k => NOPERM")
	waittest.Until(t, "the node warns", func() bool { return log.Has("config-users-not-loaded") })

	if got := logins(start(t, newDisk(), withPassword("x"), clustered(nodes[0]))); got != "y bob:b" {
		t.Errorf("a node that joins with the revoked requirepass accepts %q, want y bob:b", got)
	}
}

func TestEditOfPermissionsAlwaysRemovesAndRestoresNothing(t *testing.T) {
	t.Parallel()
	for name, row := range map[string]struct{ commands, edited, then string }{
		"narrowed to earlier ones": {"-@all +get; +@all", "~* +get", "GET k; SET k v => NOPERM"},
		"narrowed beside a command": {
			"-set resetkeys ~a*", "~* +@all -del", "GET a; GET b => NOPERM; SET a v => NOPERM; DEL a => NOPERM",
		},
		"widened beside a command": {"-set", "~* &news +@all", "GET k; SET k v => NOPERM"},
		"widened without a loss":   {"&other", "~* &news +@all", "PUBLISH news v"},
	} {
		t.Run(name, func(t *testing.T) {
			disk, path := newDisk(), filepath.Join(t.TempDir(), "users.acl")
			startWith := func(permissions string) *process {
				must.OK(t, os.WriteFile(path, []byte("user ann on >a "+permissions), 0o600))
				return start(t, disk, func(c *config.Config) { c.ACLFile = path })
			}

			p := startWith("~* +@all")
			for rules := range strings.SplitSeq(row.commands, "; ") {
				dial(t, p).Expect(t, "ACL SETUSER ann "+rules)
			}
			must.OK(t, p.stop(t))

			dial(t, startWith(row.edited)).Expect(t, "AUTH ann a\n"+strings.ReplaceAll(row.then, "; ", "\n"))
		})
	}
}

// The report of requirepass needs a higher level. It must wait for that, and not end the rollback.
func TestRequirepassIsReportedAfterAnUpgrade(t *testing.T) {
	servertest.InVirtualTime(t, func(t *testing.T) {
		disk, network := newDisk(), meshtest.New()
		launchAt := func(level uint32, password string) *process {
			o := Outside{FS: disk, Listen: network.Listen, Table: commandstest.TableAt(level)}
			return launchWith(t, o, servertest.Config(servertest.InBubble, withPassword(password)), new(servertest.Log)).awaitReady(t)
		}
		p := launchAt(feature.UserHistory-1, "")
		must.OK(t, p.users.ChangePassword("x", node{p.Node}.LogUsers))
		must.OK(t, p.stop(t))

		p = launchAt(feature.Newest, "y")
		time.Sleep(2 * time.Minute)
		if _, level := p.partitions.Levels(); level >= feature.UserHistory {
			t.Errorf("the level has risen to %d", level)
		}
		must.OK(t, p.partitions.Upgrade(nil, "test"))
		time.Sleep(2 * time.Second)
		must.OK(t, p.stop(t))

		p = launchAt(feature.Newest, "")
		if got := logins(p); got != "y" {
			t.Errorf("without requirepass, the node accepts %q, want y", got)
		}
		must.OK(t, p.stop(t))
	})
}

func TestRestoreAcceptsNoReplacedPassword(t *testing.T) {
	t.Parallel()
	disk := newDisk()
	p := start(t, disk)
	dial(t, p).Expect(t, "CONFIG SET requirepass x\nACL SETUSER ann on >a +@all")
	must.OK(t, p.stop(t))
	file := backupOf(t, start(t, disk, withPassword("y")))

	for _, partitions := range []int{1, 3} {
		dir := filepath.Join(t.TempDir(), "data")
		_, err := offline.Restore(bytes.NewReader(file), dir, offline.RestoreOptions{Partitions: partitions})
		must.OK(t, err)
		restored := start(t, vfs.OS(), func(c *config.Config) { c.Dir = dir })
		if got := logins(restored); got != "y ann:a" {
			t.Errorf("with %d partitions, the restored node accepts %q, want y ann:a", partitions, got)
		}
	}
}

func TestNodeWithoutAQuorumAcceptsNoRevokedPassword(t *testing.T) {
	t.Parallel()
	nodes, disks := threeNodes(t, withPassword("x"))
	dial(t, nodes[0]).Expect(t, "AUTH x\nCONFIG SET requirepass y")
	waittest.Until(t, "another node records the change", func() bool { return logins(nodes[2]) == "y" && nodes[2].knowsUsers() })
	crashed := disks[2].CrashKeepNothing()
	for _, p := range nodes {
		must.OK(t, p.stop(t))
	}
	addr := ports.Reserve(t)
	launch(t, crashed, servertest.Config(withPassword("x"), servertest.Clustered, func(c *config.Config) { c.Addr = addr }))
	waittest.Until(t, "the node waits for a quorum", func() bool {
		reply := replyFrom(addr, "AUTH x")
		if strings.HasPrefix(reply, "+OK") {
			t.Fatal("the revoked password works")
		}
		return strings.Contains(reply, "waiting for a quorum")
	})
}

// replyFrom returns the first line of the reply to a command on a new connection, or "".
func replyFrom(addr, command string) string {
	conn, err := net.Dial("tcp", addr)
	if err != nil {
		return ""
	}
	defer conn.Close()
	fmt.Fprintf(conn, "%s\r\n", command)
	line, _ := bufio.NewReader(conn).ReadString('\n')
	return line
}

func TestUsersRecordFormat(t *testing.T) {
	t.Parallel()
	for _, name := range []string{"users-1.golden", "users-1-removals.golden"} {
		t.Run(name, func(t *testing.T) { checkUsersRecord(t, name) })
	}
}

func checkUsersRecord(t *testing.T, name string) {
	golden, err := os.ReadFile(filepath.Join("testdata", name))
	must.OK(t, err)
	disk := newDisk()
	must.OK(t, start(t, disk).stop(t))
	must.OK(t, storage.WriteAtomic(disk, servertest.DataDir, usersRecordName, golden))
	p := start(t, disk)
	dial(t, p).Must(t, "ACL SETUSER bob on") // rewrites the record
	must.OK(t, p.stop(t))
	if got := p.usersRecord.stored; !bytes.Equal(got, bytes.TrimSpace(golden)) {
		t.Errorf("the record is\n%s\nwant\n%s", got, golden)
	}
	must.OK(t, storage.WriteAtomic(disk, servertest.DataDir, usersRecordName, golden[:20]))
	wantMentions(t, "a start with a damaged record", launch(t, disk, servertest.Config()).wait(t), usersRecordName, "delete the file")
}

func TestJoiningNeedsASecretIfClientsNeedAPassword(t *testing.T) {
	t.Parallel()
	addrs := []string{ports.Reserve(t), ports.Reserve(t), ports.Reserve(t)}
	member := func(i int, secret string) *config.Config {
		return servertest.Config(servertest.Clustered, func(c *config.Config) {
			c.ClusterAddr, c.ClusterSecret = addrs[i], secret
			if i > 0 {
				c.Join = addrs[0]
			}
		})
	}
	a, b, newcomer := newDisk(), newDisk(), newDisk()
	first := launch(t, a, member(0, "")).awaitReady(t)
	second := launch(t, b, member(1, "")).awaitReady(t)
	waittest.Until(t, "both are voters", func() bool { return first.votersEverywhere(2) })
	c := dial(t, first)
	c.Expect(t, "CONFIG SET requirepass x\nSET k v")

	wantMentions(t, "a join without a secret", launch(t, newcomer, member(2, "")).wait(t), "cluster-secret")
	c.Expect(t, "MILLRACE ADD "+addrs[2]+" => cluster-secret")

	must.OK(t, second.stop(t))
	must.OK(t, b.Remove(servertest.DataDir+"/peers.json"))
	second = launch(t, b, member(1, "")).awaitReady(t)
	dial(t, second).Expect(t, "AUTH x\nGET k => v")

	must.OK(t, second.stop(t))
	must.OK(t, first.stop(t))
	first, second = launch(t, a, member(0, "s")), launch(t, b, member(1, "s"))
	first.awaitReady(t)
	second.awaitReady(t)
	dial(t, launch(t, newcomer, member(2, "s")).awaitReady(t)).Expect(t, "AUTH x\nGET k => v")
}
