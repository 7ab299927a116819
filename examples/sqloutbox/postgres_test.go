//go:build unix

package main

import (
	"bytes"
	"database/sql"
	"fmt"
	"os"
	"os/exec"
	"os/user"
	"path/filepath"
	"strconv"
	"syscall"
	"testing"

	"github.com/millrace-io/millrace/internal/testing/must"
	"github.com/millrace-io/millrace/internal/testing/suite"
	"github.com/millrace-io/millrace/internal/testing/waittest"
)

// postgres is a PostgreSQL server that listens only on a Unix socket in its own directory.
type postgres struct {
	t        *testing.T
	bin, dir string
	owner    *syscall.Credential // nil unless the test runs as root, which PostgreSQL refuses
	server   *exec.Cmd
	log      bytes.Buffer // of all runs; read it only while the server is down
	admin    *sql.DB
	created  int // the number of databases
}

// postgresBin returns the directory of PostgreSQL's programs. Debian does not put them on the PATH.
func postgresBin(t *testing.T) string {
	found := must.Get(filepath.Glob("/usr/lib/postgresql/*/bin/initdb"))(t)
	if len(found) > 0 {
		return filepath.Dir(found[len(found)-1])
	}
	return filepath.Dir(suite.Tool(t, "initdb"))
}

func startPostgres(t *testing.T) *postgres {
	// Another user cannot enter t.TempDir, and its name is too long for a socket.
	p := &postgres{t: t, bin: postgresBin(t), dir: must.Get(os.MkdirTemp("", "postgres"))(t)}
	t.Cleanup(func() { must.OK(t, os.RemoveAll(p.dir)) })
	if os.Geteuid() == 0 {
		nobody := must.Get(user.Lookup("nobody"))(t)
		uid, gid := must.Get(strconv.Atoi(nobody.Uid))(t), must.Get(strconv.Atoi(nobody.Gid))(t)
		must.OK(t, os.Chown(p.dir, uid, gid))
		p.owner = &syscall.Credential{Uid: uint32(uid), Gid: uint32(gid)}
	}
	initdb := p.command("initdb", "-D", "data", "-U", "trial", "-A", "trust", "-E", "UTF8", "--no-locale", "--no-sync")
	if out, err := initdb.CombinedOutput(); err != nil {
		t.Fatalf("initdb: %v\n%s", err, out)
	}
	p.admin = must.Get(sql.Open("pgx", p.url("postgres")))(t)
	t.Cleanup(func() { must.OK(t, p.admin.Close()) })
	t.Cleanup(func() {
		p.abort()
		if t.Failed() {
			t.Logf("the log of PostgreSQL:\n%s", &p.log)
		}
	})
	p.start()
	return p
}

func (p *postgres) command(program string, args ...string) *exec.Cmd {
	cmd := exec.Command(filepath.Join(p.bin, program), args...)
	cmd.Dir = p.dir
	cmd.SysProcAttr = &syscall.SysProcAttr{Credential: p.owner}
	return cmd
}

func (p *postgres) url(database string) string {
	return fmt.Sprintf("postgres://trial@/%s?host=%s&port=5432", database, p.dir) // the port names the socket
}

func (p *postgres) start() {
	server := p.command("postgres", "-D", "data", "-k", p.dir, "-p", "5432", "-c", "listen_addresses=")
	server.Stderr = &p.log
	must.OK(p.t, server.Start())
	p.server = server
	waittest.NoError(p.t, p.admin.Ping)
}

// abort ends all server processes without a checkpoint, so the next start runs crash recovery.
func (p *postgres) abort() {
	if p.server == nil {
		return
	}
	must.OK(p.t, p.server.Process.Signal(syscall.SIGQUIT))
	_ = p.server.Wait() // the status does not matter
	p.server = nil
}

// createDatabase returns the URL of a new database.
func (p *postgres) createDatabase(t *testing.T) string {
	p.created++
	name := "shop" + strconv.Itoa(p.created)
	must.Get(p.admin.Exec("CREATE DATABASE " + name))(t)
	return p.url(name)
}
