//go:build linux

package main

import (
	"errors"
	"fmt"
	"net"
	"os"
	"os/exec"
	"os/user"
	"path/filepath"
	"strconv"
	"syscall"

	"github.com/millrace-io/millrace/internal/testing/ports"
)

// findPostgres returns the path of the server, or "". Debian does not put it on the PATH.
func findPostgres() string {
	if found, _ := filepath.Glob("/usr/lib/postgresql/*/bin/postgres"); found != nil { // the pattern is valid
		return found[len(found)-1]
	}
	return findProgram("postgres")
}

// startPostgres starts a new PostgreSQL, which by default syncs each commit. Its user bench needs no password.
func (b *bench) startPostgres() (*server, error) {
	addr, err := ports.Addr()
	if err != nil {
		return nil, err
	}
	dir, err := os.MkdirTemp("", "millrace-bench-postgres-") // another user cannot enter b.dir
	if err != nil {
		return nil, err
	}
	owner, err := postgresOwner(dir)
	if err != nil {
		return nil, errors.Join(err, os.RemoveAll(dir))
	}
	initdb := exec.Command(filepath.Join(filepath.Dir(b.postgres), "initdb"), "-D", dir, "-U", "bench", "-A", "trust", "-E", "UTF8", "--no-locale")
	initdb.Dir, initdb.SysProcAttr = dir, &syscall.SysProcAttr{Credential: owner}
	if out, err := initdb.CombinedOutput(); err != nil {
		return nil, errors.Join(fmt.Errorf("initdb: %w: %s", err, out), os.RemoveAll(dir))
	}
	host, port, _ := net.SplitHostPort(addr) // it comes from ports.Addr, so it is valid
	s := &server{kind: postgres, addr: addr, dir: dir, args: []string{b.postgres, "-D", dir, "-h", host, "-p", port, "-k", ""}}
	return s, s.runWith(func(cmd *exec.Cmd) error {
		cmd.Dir, cmd.SysProcAttr.Credential = dir, owner
		return cmd.Start()
	})
}

// postgresOwner gives dir to the user nobody if this process is root, which PostgreSQL refuses. Otherwise it returns nil.
func postgresOwner(dir string) (*syscall.Credential, error) {
	if os.Geteuid() != 0 {
		return nil, nil
	}
	nobody, err := user.Lookup("nobody")
	if err != nil {
		return nil, err
	}
	uid, uidErr := strconv.Atoi(nobody.Uid)
	gid, gidErr := strconv.Atoi(nobody.Gid)
	return &syscall.Credential{Uid: uint32(uid), Gid: uint32(gid)}, errors.Join(uidErr, gidErr, os.Chown(dir, uid, gid))
}

// postgresIsReady reports whether the server accepts logins. It listens before it does.
func (s *server) postgresIsReady() bool {
	host, port, _ := net.SplitHostPort(s.addr) // it is valid
	return exec.Command(filepath.Join(filepath.Dir(s.args[0]), "pg_isready"), "-h", host, "-p", port, "-U", "bench", "-d", "postgres").Run() == nil
}
