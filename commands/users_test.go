package commands_test

import (
	"slices"
	"strings"
	"testing"

	"github.com/millrace-io/millrace/commands"
	"github.com/millrace-io/millrace/commands/commandstest"
)

// blind lists the commands that need write permission for a key, but not read permission. Their replies reveal nothing about the key's
// contents.
const blind = `
append bitop blmove blmovem brpoplpush bzmove copy del delex expire expireat geoadd georadius georadiusbymember geosearchstore hdel hexpire hexpireat himport|set hmset hpersist hpexpire hpexpireat hset hsetex hsetnx
linsert lmove lmovem lpush lpushx lrem lset ltrim mset msetex msetnx persist pexpire pexpireat pfadd psetex rename renamenx restore rpoplpush rpush rpushx
sadd sdiffstore setex setnx setrange sinterstore smove sort srem sunionstore unlink xack xackdel xadd xcfgset xdel xdelex xgroup|create
xgroup|createconsumer xgroup|delconsumer xgroup|destroy xgroup|setid xidmprecord xnack xq.abort xq.ack xq.alter xq.append xq.cancel xq.nack xq.pause xq.redrive xq.restore
xq.resume xq.retry xq.schedule xq.set xq.topic xq.touch
xsetid xtrim zdiffstore zinterstore zmove zmovemember zrangestore zrem zremrangebylex zremrangebyrank zremrangebyscore zunionstore`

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
	err = users.Load(commands.FileLoad{Users: file}, func(changes ...commands.UserChange) error {
		got = changes
		return nil
	})
	if err != nil || len(got) != 1 || got[0].Name != "ann" || got[0].Rules != "on nopass sanitize-payload ~* &* +@all -@array" {
		t.Errorf("%+v, %v", got, err)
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
