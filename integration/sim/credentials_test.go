package sim

import (
	"errors"
	"flag"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/millrace-io/millrace/integration/chaos/workload"
	"github.com/millrace-io/millrace/internal/testing/suite"
	"github.com/millrace-io/millrace/server/config"
	"github.com/millrace-io/millrace/storage/vfs"
)

var credentialSteps = flag.Int("credential-steps", 120, "how many steps the operators of credentials take")

// userNames are the users that the steps change. Commands run as ops, which every ACL file has.
var userNames = []string{"ann", "bob", defaultUser}

// After each random edit, command, restart, join and restore, every node has the users of the model in
// credentials_model_test.go: no revoked credential works, the current ones do, and default is open only
// on request.
func TestCredentials(t *testing.T) {
	suite.Heavy(t, suite.NoRace, "slow with -race; the tests of users in server/assembly run the same goroutines")
	for _, count := range []int{nodes, 1} {
		t.Run(fmt.Sprint("nodes=", count), func(t *testing.T) {
			eachSeed(t, 1, func(t *testing.T, seed uint64) {
				dir := t.TempDir()
				simulateWith(t, seed, func(w *world) []string {
					defer w.end()
					o := newOperator(w, count, dir)
					if err := o.run(*credentialSteps); err != nil {
						return append(o.steps[max(0, len(o.steps)-25):], err.Error())
					}
					return nil
				})
			})
		})
	}
}

// operator changes the credentials of a cluster and of its model.
type operator struct {
	*world
	model     credentialsModel
	dir       string              // has the ACL files
	passwords map[string][]string // all that each user has been given, in order
	files     []accounts          // all versions of the ACL files
	backup    string
	backedUp  clusterModel
	steps     []string
}

func newOperator(w *world, count int, dir string) *operator {
	w.parts, w.nodes, w.members, w.standalone = 1, count, w.members[:count], count == 1
	o := &operator{world: w, dir: dir, passwords: map[string][]string{}}
	o.model.clusterModel = clusterModel{
		users: accounts{defaultUser: initialDefault}, losses: map[grant]int{}, used: map[string]bool{}, revoked: map[string]bool{},
	}
	o.files = []accounts{{"ops": {on: true, password: "ops", keys: "*"}}}
	for range count {
		o.model.nodes = append(o.model.nodes, &nodeModel{file: maps.Clone(o.files[0]), removed: map[grant]int{}})
	}

	w.tune = func(c *config.Config) {
		i := slices.IndexFunc(w.members, func(m *member) bool { return m.addr == c.Addr })
		c.ACLFile, c.RequirePass = o.path(i), o.model.nodes[i].requirepass
		if o.model.nodes[i].always {
			c.ACLFileLoad = config.ACLFileAlways
		}
		if !slices.ContainsFunc(o.model.nodes, func(n *nodeModel) bool { return n.isMember }) {
			c.Join = ""
		}
	}
	return o
}

func (o *operator) run(steps int) error {
	weighted := slices.Concat(
		slices.Repeat([]func(int) error{o.editFile, o.restart}, 6),
		slices.Repeat([]func(int) error{o.editRequirepass, o.setUser}, 3),
		slices.Repeat([]func(int) error{o.loadFile, o.deleteUser, o.restartAll}, 2),
		[]func(int) error{o.deployOldFile, o.saveFile, o.configSet, o.missCommand, o.recoverPassword, o.recoverUsers},
		[]func(int) error{o.replaceNode, o.takeBackup, o.restoreBackup},
	)
	for i, n := range o.model.nodes {
		if err := o.writeFile(i, n.file); err != nil {
			return err
		}
	}

	err := o.found()
	for ; err == nil && steps > 0; steps-- {
		err = weighted[o.rng.IntN(len(weighted))](o.rng.IntN(o.nodes))
		if err == nil {
			err = o.verify()
		}
	}
	return err
}

func (o *operator) note(format string, args ...any) {
	o.steps = append(o.steps, fmt.Sprintf(format, args...))
	o.trace.note(format, args...)
}

func (o *operator) oneOf(choices ...string) string { return choices[o.rng.IntN(len(choices))] }

func (o *operator) newPassword(name string) string {
	password := fmt.Sprint(name, len(o.passwords[name]))
	o.passwords[name] = append(o.passwords[name], password)
	return password
}

// recentPasswords returns the last passwords that a user was given.
func (o *operator) recentPasswords(name string) []string {
	return o.passwords[name][max(0, len(o.passwords[name])-4):]
}

// somePassword returns a new password for a user, or sometimes an earlier one.
func (o *operator) somePassword(name string) string {
	if recent := o.recentPasswords(name); len(recent) > 0 && o.rng.IntN(3) == 0 {
		return o.oneOf(recent...)
	}
	return o.newPassword(name)
}

// someNodes returns all nodes, or sometimes only node i.
func (o *operator) someNodes(i int) []int {
	if o.rng.IntN(3) == 0 {
		return []int{i}
	}
	return o.rng.Perm(o.nodes)
}

// changed returns an account with one random change. It creates a missing one.
func (o *operator) changed(name string, a account) account {
	switch n := o.rng.IntN(10); {
	case a == account{}:
		a = account{on: true, password: o.somePassword(name), keys: "*"}
	case n < 4:
		a.password = o.somePassword(name)
	case n < 5:
		a.password = anyPassword
	case n < 7 || !a.on:
		a.on = !a.on
	default:
		a.keys = o.oneOf("*", "a*", "b*", "c*")
	}
	return a
}

func (o *operator) path(i int) string { return filepath.Join(o.dir, fmt.Sprint(i, ".acl")) }

func (o *operator) writeFile(i int, file accounts) error {
	o.model.nodes[i].file = maps.Clone(file)
	return os.WriteFile(o.path(i), []byte(file.text()), 0o600)
}

// deploy copies an ACL file to some nodes.
func (o *operator) deploy(i int, file accounts) (err error) {
	to := o.someNodes(i)
	o.note("nodes %v get the file %v", to, file)
	o.files = append(o.files, file)
	for _, i := range to {
		err = errors.Join(err, o.writeFile(i, file))
	}
	return err
}

func (o *operator) editFile(i int) error {
	file, name := maps.Clone(o.model.nodes[i].file), o.oneOf(userNames...)
	if _, exists := file[name]; exists && o.rng.IntN(4) == 0 {
		delete(file, name)
	} else {
		file[name] = o.changed(name, file[name])
	}
	return o.deploy(i, file)
}

func (o *operator) deployOldFile(i int) error {
	return o.deploy(i, o.files[max(0, len(o.files)-1-o.rng.IntN(4))])
}

func (o *operator) editRequirepass(i int) error {
	password := ""
	if o.rng.IntN(3) > 0 {
		password = o.somePassword(defaultUser)
	}

	to := o.someNodes(i)
	o.note("nodes %v get requirepass %q", to, password)
	for _, i := range to {
		o.model.nodes[i].requirepass = password
	}
	return nil
}

// login returns a connection of ops.
func (o *operator) login(i int) (*conn, error) {
	c, err := o.connect(i)
	if err != nil {
		return nil, err
	}
	if _, err := workload.One(c, "AUTH", "ops", "ops"); err != nil {
		c.Close()
		return nil, err
	}
	return c, nil
}

func (o *operator) do(i int, command string) (any, error) {
	c, err := o.login(i)
	if err != nil {
		return nil, err
	}
	defer c.Close()
	return workload.One(c, strings.Fields(command)...)
}

// command is a step that runs a command.
func (o *operator) command(i int, command string) error {
	o.note("node %d: %s", i, command)
	_, err := o.do(i, command)
	return err
}

func (o *operator) setUser(i int) error {
	name := o.oneOf(userNames...)
	was := o.model.users[name]
	next := o.changed(name, was)

	rules := "off"
	if next.on {
		rules = "on"
	}
	rules += " resetkeys" + next.keyRule() + " allchannels +@all"
	o.model.set(name, next)
	if next.password != was.password {
		rules += " resetpass " + strings.Replace(">"+next.password, ">"+anyPassword, anyPassword, 1)
		o.model.setPassword(name, next.password)
	}
	return o.command(i, "ACL SETUSER "+name+" "+rules)
}

func (o *operator) deleteUser(i int) error {
	name := o.oneOf("ann", "bob")
	o.model.set(name, account{})
	return o.command(i, "ACL DELUSER "+name)
}

func (o *operator) configSet(i int) error {
	password := o.somePassword(defaultUser)
	o.model.setPassword(defaultUser, password)
	return o.command(i, "CONFIG SET requirepass "+password)
}

func (o *operator) loadFile(i int) error {
	n := o.model.nodes[i]
	o.model.load(n, false)
	o.model.returnToFile(n)
	o.model.replaceIfOverridden()
	return o.command(i, "ACL LOAD")
}

// saveFile runs ACL SAVE, and copies the file to some nodes.
func (o *operator) saveFile(i int) error {
	n := o.model.nodes[i]
	n.read = o.model.usersOn(n)
	if err := o.command(i, "ACL SAVE"); err != nil {
		return err
	}
	if text, err := os.ReadFile(o.path(i)); err != nil || string(text) != n.read.text() {
		return fmt.Errorf("the saved file is\n%s(%v), want\n%s", text, err, n.read.text())
	}
	return o.deploy(i, n.read)
}

// start starts a node, and verifies the cluster.
func (o *operator) start(i int) error {
	n := o.model.nodes[i]
	o.note("node %d starts with requirepass %q and the file %v, after %v", i, n.requirepass, n.file, n.read)
	o.members[i].start()
	o.model.start(n)
	if err := o.members[i].ready(); err != nil {
		return err
	}
	return o.verify()
}

// stop stops a node, or cuts its power, and waits until the others accept writes.
func (o *operator) stop(i int) error {
	if o.rng.IntN(3) == 0 {
		o.members[i].kill(o.crash)
	}
	o.members[i].stop()
	if o.standalone {
		return nil
	}
	return o.until(resumeIn, func() error {
		_, err := o.do((i+1)%o.nodes, "SET k v")
		return err
	})
}

func (o *operator) restart(i int) error {
	if err := o.stop(i); err != nil {
		return err
	}
	return o.start(i)
}

func (o *operator) restartAll(int) error {
	for _, i := range o.rng.Perm(o.nodes) {
		if err := o.restart(i); err != nil {
			return err
		}
	}
	return nil
}

// missCommand changes a user while a node is down.
func (o *operator) missCommand(i int) error {
	if o.standalone {
		return nil
	}

	o.note("node %d stops", i)
	commands := []func(int) error{o.setUser, o.deleteUser, o.configSet, o.loadFile}
	if err := errors.Join(o.stop(i), commands[o.rng.IntN(len(commands))]((i+1)%o.nodes)); err != nil {
		return err
	}
	return o.start(i)
}

// recoverPassword is the manual's first way to recover from a lost password. It works whatever the
// model says, unless default is disabled.
func (o *operator) recoverPassword(i int) error {
	password := o.newPassword(defaultUser)
	o.model.nodes[i].requirepass = password
	if err := o.restart(i); err != nil || !o.model.users[defaultUser].on {
		return err
	}
	if _, err := o.ask(i, "AUTH", password); err != nil {
		return fmt.Errorf("a new requirepass does not work: %w", err)
	}
	return nil
}

// recoverUsers is the manual's second way.
func (o *operator) recoverUsers(i int) error {
	n := o.model.nodes[i]
	file := maps.Clone(n.file)
	file["ann"] = account{on: true, password: o.somePassword("ann"), keys: "*"}

	o.note("node %d gets aclfile-load always, for one start", i)
	n.always = true
	defer func() { n.always = false }()
	if err := errors.Join(o.writeFile(i, file), o.restart(i)); err != nil {
		return err
	}
	if _, err := o.ask(i, "AUTH", "ann", file["ann"].password); err != nil {
		return fmt.Errorf("a user of the file cannot log in: %w", err)
	}
	return nil
}

// wipe gives a stopped node an empty disk. Its configuration stays.
func (o *operator) wipe(i int) {
	n := o.model.nodes[i]
	*n = nodeModel{file: n.file, requirepass: n.requirepass, removed: map[grant]int{}}
	o.members[i].disk = vfs.NewMem()
}

// join starts a new node, and waits until it votes.
func (o *operator) join(i int) error {
	if err := o.start(i); err != nil || o.standalone {
		return err
	}
	return o.until(startTimeout, func() error {
		self, err := o.self(i)
		if err == nil && self["voter"] != int64(1) {
			return fmt.Errorf("node %d does not vote", i)
		}
		return err
	})
}

// self returns a node's own row of MILLRACE NODES.
func (o *operator) self(i int) (map[string]any, error) {
	reply, err := o.do(i, "MILLRACE NODES")
	rows, _ := reply.([]any)
	for _, row := range rows {
		if node := workload.Pairs(row); node["self"] == int64(1) {
			return node, nil
		}
	}
	return nil, fmt.Errorf("node %d does not list itself: %v, %w", i, reply, err)
}

// found starts the nodes of a new cluster, and waits until the last one votes.
func (o *operator) found() error {
	last := o.nodes - 1
	for i := range last {
		if err := o.start(i); err != nil {
			return err
		}
	}
	return o.join(last)
}

func (o *operator) replaceNode(i int) error {
	if o.standalone {
		return nil
	}
	self, err := o.self(i)
	if err != nil {
		return err
	}

	if err := errors.Join(o.stop(i), o.command((i+1)%o.nodes, fmt.Sprint("MILLRACE REMOVE ", self["id"]))); err != nil {
		return err
	}
	o.wipe(i)
	time.Sleep(time.Minute + time.Second) // the others notice if only that node used the stored password
	o.model.replaceIfOverridden()
	return o.join(i)
}

func (o *operator) takeBackup(i int) error {
	o.note("node %d takes a backup", i)
	c, err := o.login(i)
	if err != nil {
		return err
	}
	defer c.Close()

	o.backedUp = o.model.clone()
	o.backup, err = backupFrom(c)
	return err
}

// restoreBackup replaces the cluster with one from the last backup, sometimes without requirepass.
func (o *operator) restoreBackup(i int) error {
	if o.backup == "" {
		return o.takeBackup(i)
	}

	o.note("the backup is restored")
	o.end()
	forgotten := o.rng.IntN(2) == 0
	for i, n := range o.model.nodes {
		o.wipe(i)
		if forgotten {
			n.requirepass = ""
		}
	}
	o.model.clusterModel = o.backedUp.clone()
	if _, err := o.members[0].restore(o.backup); err != nil {
		return err
	}
	return o.found()
}

// verify compares all members with the model. Followers apply a change shortly after its reply.
func (o *operator) verify() error {
	for i, n := range o.model.nodes {
		if !n.isMember {
			continue
		}
		want := o.model.usersOn(n)
		err := o.until(5*time.Second, func() error { return o.verifyList(i, want) })
		if err == nil {
			err = o.verifyLogins(i, want)
		}
		if err != nil {
			return fmt.Errorf("node %d: %w", i, err)
		}
	}
	return nil
}

// verifyList compares all password hashes and permissions.
func (o *operator) verifyList(i int, want accounts) error {
	reply, err := o.do(i, "ACL LIST")
	if err != nil {
		return err
	}

	var got string
	for _, line := range reply.([]any) {
		got += fmt.Sprintln(line)
	}
	if got == want.text() {
		return nil
	}

	diff := fmt.Sprintf("the users are\n%swant\n%s", got, want.text())
	for _, all := range o.passwords {
		for _, password := range all {
			diff = strings.ReplaceAll(diff, "#"+hashOf(password), ">"+password)
		}
	}
	return errors.New(diff)
}

// verifyLogins tries a connection without a login, the current passwords, and at times another one:
// the node delays failed logins.
func (o *operator) verifyLogins(i int, want accounts) error {
	accepts := func(name, password string) bool {
		a := want[name]
		return a.on && (a.password == password || a.password == anyPassword)
	}
	if _, err := o.ask(i, "PING"); (err == nil) != accepts(defaultUser, anyPassword) {
		return fmt.Errorf("PING without a login: %v, with default %v", err, want[defaultUser])
	}

	for _, name := range userNames {
		var tries []string
		if a := want[name]; a.on && a.password != "" {
			tries = append(tries, a.password)
		}
		if recent := o.recentPasswords(name); len(recent) > 0 && o.rng.IntN(10) == 0 {
			tries = append(tries, o.oneOf(recent...))
		}
		for _, password := range tries {
			if _, err := o.ask(i, "AUTH", name, password); (err == nil) != accepts(name, password) {
				return fmt.Errorf("AUTH %s %s: %v, with the user %v", name, password, err, want[name])
			}
		}
	}
	return nil
}
