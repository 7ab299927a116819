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

	"github.com/millrace-io/millrace/internal/testing/must"
	"github.com/millrace-io/millrace/internal/testing/ports"
	"github.com/millrace-io/millrace/internal/testing/waittest"
	"github.com/millrace-io/millrace/server/config"
	"github.com/millrace-io/millrace/server/servertest"
	"github.com/millrace-io/millrace/storage"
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
	golden, err := os.ReadFile("testdata/users-1.golden")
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
