package commands_test

import (
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"strings"
	"testing"

	"github.com/millrace-io/millrace/commands"
	"github.com/millrace-io/millrace/commands/commandstest"
	"github.com/millrace-io/millrace/internal/state/feature"
	"github.com/millrace-io/millrace/internal/testing/must"
)

// blind lists the commands that need write permission for a key, but not read permission. Their replies reveal nothing about the key's
// contents.
const blind = `
append bitop blmove blmovem brpoplpush bzmove copy del delex expire expireat geoadd georadius georadiusbymember geosearchstore hdel hexpire hexpireat himport|set hmset hpersist hpexpire hpexpireat hset hsetex hsetnx
linsert lmove lmovem lpush lpushx lrem lset ltrim mset msetex msetnx persist pexpire pexpireat pfadd psetex rename renamenx restore rpoplpush rpush rpushx
sadd sdiffstore setex setnx setrange sinterstore smove sort srem sunionstore unlink xack xackdel xadd xcfgset xdel xdelex xgroup|create
xgroup|createconsumer xgroup|delconsumer xgroup|destroy xgroup|setid xidmprecord xnack xq.abort xq.ack xq.alter xq.append xq.cancel xq.nack xq.pause xq.redrive xq.restore
xq.resume xq.retry xq.schedule xq.set xq.topic xq.touch
xq.workflow|cancel xq.workflow|forget xsetid xtrim zdiffstore zinterstore zmove zmovemember zrangestore zrem zremrangebylex zremrangebyrank zremrangebyscore zunionstore`

// logged lists the commands whose callers are recorded in the server log, because they change the node or the cluster.
const logged = `
acl|deluser acl|load acl|save acl|setuser bgrewriteaof bgsave client|kill client|pause client|unpause cluster|addslots cluster|addslotsrange
cluster|bumpepoch cluster|delslots cluster|delslotsrange cluster|failover cluster|flushslots cluster|forget cluster|meet cluster|replicate
cluster|reset cluster|saveconfig cluster|set-config-epoch cluster|setslot config|resetstat config|rewrite config|set debug failover flushall flushdb
latency|reset millrace|add millrace|cancel millrace|compact millrace|database millrace|demote millrace|keep millrace|lost millrace|mark millrace|merge millrace|move millrace|place millrace|promote
millrace|remove millrace|restart millrace|settings millrace|snapshot millrace|split millrace|syncclock millrace|transfer millrace|upgrade monitor replicaof save shutdown slaveof slowlog|reset swapdb sync`

func TestBlindCommandsAreKnown(t *testing.T) {
	var found []string
	eachCommand(func(c *commands.Command) {
		for _, k := range c.Keys {
			writes := slices.ContainsFunc(k.Flags, func(f string) bool { return f == "insert" || f == "update" || f == "delete" })
			if writes && !slices.Contains(k.Flags, "access") && k.Returns == nil && k.Varies == nil && !slices.Contains(found, c.FullName()) {
				found = append(found, c.FullName())
			}
		}
	})
	compareNames(t, found, blind)
}

func TestLoggedCommandsAreKnown(t *testing.T) {
	var found []string
	eachCommand(func(c *commands.Command) {
		if c.IsLogged() && len(c.Sub) == 0 {
			found = append(found, c.FullName())
		}
	})
	compareNames(t, found, logged)
}

func compareNames(t *testing.T, found []string, known string) {
	t.Helper()
	slices.Sort(found)
	if want := strings.Fields(known); !slices.Equal(found, want) {
		t.Errorf("the commands are\n%s\nand should be\n%s", strings.Join(found, " "), strings.Join(want, " "))
	}
}

// Redis 8 allows comments, and Valkey writes alldbs.
func TestACLFileOfNewerServers(t *testing.T) {
	const text = "# the shop\n  #user bob on\nuser ann on nopass sanitize-payload ~* &* alldbs +@all -@array\n"
	var got []commands.UserChange
	users := commands.NewUsers(commandstest.Table())
	file, err := users.ParseFile("users.acl", text)
	if err != nil {
		t.Fatal(err)
	}
	_, err = users.Load(commands.FileLoad{Users: file}, func(changes ...commands.UserChange) error {
		got = changes
		return nil
	})
	if err != nil || len(got) != 1 || got[0].Name != "ann" || got[0].Rules != "on nopass sanitize-payload ~* &* +@all -@array" {
		t.Errorf("%+v, %v", got, err)
	}
}

// changeUsers applies a change of users to a machine and to a node's copy of them.
func changeUsers(m *commands.Machine, users *commands.Users) commands.LogUsers {
	return func(changes ...commands.UserChange) error {
		args := commands.ChangeUsers(changes...)
		err := m.ApplyInternal(commands.Request{Args: args}, 0)
		users.Follow(m.State(), args)
		return err
	}
}

func machineWithUsers(level uint32) (*commands.Machine, *commands.Users) {
	m := commands.NewMachine(commandstest.Table(), 1, slog.New(slog.DiscardHandler))
	m.AtLevel(level)
	return m, commands.NewUsers(commandstest.Table())
}

func TestUserHistoryNeedsItsLevel(t *testing.T) {
	for level, want := range map[uint32]bool{feature.UserHistory - 1: false, feature.UserHistory: true} {
		m, users := machineWithUsers(level)
		must.OK(t, users.ChangePassword("x", changeUsers(m, users)))
		if got := m.State().UserHistory().Len() > 0; got != want {
			t.Errorf("at level %d, the state has a history: %v, want %v", level, got, want)
		}
	}
}

func TestUserHistoryForgetsTheOldestLosses(t *testing.T) {
	m, users := machineWithUsers(feature.Newest)
	log := changeUsers(m, users)
	const rules = "on nopass sanitize-payload resetchannels -@all" // three grants
	for batch := range 34 {
		var create, remove []commands.UserChange
		for i := range 1000 {
			name := fmt.Sprint(batch, "-", i)
			create = append(create, commands.UserChange{Name: name, Rules: rules})
			remove = append(remove, commands.UserChange{Name: name, Was: rules})
		}
		must.OK(t, errors.Join(log(create...), log(remove...)))
	}
	if got := m.State().UserHistory().Len(); got != 90_000 {
		t.Errorf("the history has %d keys, want 90000", got)
	}

	loaded, err := users.Load(commands.FileLoad{Users: commands.FileUsers{"0-0": rules, "5-0": rules, "33-0": rules}}, log)
	must.OK(t, err)
	if want := []string{"33-0", "5-0"}; !slices.Equal(loaded.Outdated, want) {
		t.Errorf("the outdated users are %v, want %v", loaded.Outdated, want)
	}
}

// Measures the cost that the ACL check adds to an XADD.
func BenchmarkRights(b *testing.B) {
	table := commandstest.Table()
	args := [][]byte{[]byte("XADD"), []byte("orders:1"), []byte("*"), []byte("f"), []byte("v")}
	cmd, err := table.Find(args)
	if err != nil {
		b.Fatal(err)
	}
	for name, rules := range map[string]string{
		"user=unlimited": "on nopass ~* &* +@all", "user=limited": "on nopass ~carts:* ~orders:* +@stream -@dangerous",
	} {
		b.Run(name, func(b *testing.B) {
			users := commands.NewUsers(table)
			users.Put("u", rules)
			user, keys := users.Named("u"), commands.Keys{}
			b.ReportAllocs()
			for b.Loop() {
				keys = keys.Emptied()
				if user.Refuses(cmd, args, &keys, nil, 0) != nil {
					b.Fatal("refused")
				}
			}
		})
	}
}
