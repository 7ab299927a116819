package commands_test

import (
	"crypto/sha256"
	"flag"
	"fmt"
	"io"
	"math/rand/v2"
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/millrace-io/millrace/commands"
	"github.com/millrace-io/millrace/internal/state/queueopts"
	"github.com/millrace-io/millrace/internal/state/topic"
	"github.com/millrace-io/millrace/internal/testing/suite"
)

var printSettings = flag.Int("print-settings", 0, "print the results of this many XQ.SET and XQ.ALTER calls at each level")

// Scripts can store the errors of XQ.SET, so even their precedence must not change. The digests are
// from the parser that preceded the table. To find a difference, compare the output of
// -print-settings 2000 with that of an earlier commit.
func TestSettingsParseAsBeforeTheTable(t *testing.T) {
	suite.Heavy(t, suite.NoRace, "slow with -race; it has one goroutine")
	for i, want := range []string{"b3976d45b0d4958b", "26d7e5c74aa4bcbc", "0e1d2eb2fb42948d", "d88d38e02d5294d6", "13c8cc2bf81d8075", "ac17861a96933826"} {
		level, digest := uint32(i+1), sha256.New()
		playSettings(os.Stdout, level, *printSettings)
		playSettings(digest, level, 2000)
		if got := fmt.Sprintf("%.8x", digest.Sum(nil)); got != want {
			t.Errorf("level %d: digest %s, want %s", level, got, want)
		}
	}
}

var settingsInInfo = regexp.MustCompile(`(?s)settings\r\n.*?\n(groups|lag)\r`)

func playSettings(w io.Writer, level uint32, calls int) {
	a, random := applierAt(level), rand.New(rand.NewPCG(1, uint64(level)))
	a.do("XGROUP", "CREATE", "k", "g", "0", "MKSTREAM")
	for range calls {
		words := drawSettings(random)
		r := a.request(words...)
		needs, form := r.Command.Needs(r.Args)
		err := r.Command.Check(r.Args)
		fmt.Fprintf(w, "%d %.30q %d %s %v %v ", level, words, needs, form, err, r.Command.FindKeys(r.Args))
		fmt.Fprint(w, r.Command.NeedsMemory(r.Args), r.Command.MayAddZeroLimit(r.Args))
		if err == nil {
			fmt.Fprint(w, commands.CheckOnTopic(topic.Spec{Shards: 2, Key: "f"}, r.Command, r.Args))
		}
		if needs > level || random.IntN(4) > 0 {
			words = append([]string{"EVAL", "return redis.pcall(unpack(ARGV))", "0"}, words...)
		}
		fmt.Fprintf(w, " %q", a.do(words...))
		fmt.Fprintf(w, " %q\n", settingsInInfo.FindAllString(a.do("XQ.INFO", "k"), -1))
	}
}

// drawSettings returns an XQ.SET or XQ.ALTER with the options of 0.5.0, which often has several errors.
func drawSettings(r *rand.Rand) []string {
	pick := func(list string) string {
		all := strings.Split(list, "|")
		return all[r.IntN(len(all))]
	}
	words := []string{pick("XQ.SET|XQ.SET|XQ.ALTER"), pick("k|k|k|k|missing")}
	options := "MAXLEN 0|maxlen 5|MAXBYTES 0|MAXBYTES 900|MAXAGE 0|MAXAGE 7|ACKED|REFUSE 8|REFUSEBYTES 9|PERSHARD|FORCE"
	count := 1 + r.IntN(3)
	if r.IntN(4) > 0 {
		words = append(words, strings.Fields(pick("GROUP g|GROUP g ACKWAIT 100|group g ackwait 60000|GROUP missing"))...)
		options = "ACKWAIT 200|BACKOFF 0 0|BACKOFF 1000 60000|DEADLETTER 3 {k}d|DEADLETTER 3 d|ORDERBY f|MAXINFLIGHT 4|" +
			"CONSUMERIDLE 70000|GROUPIDLE 60000|FILTER f a.*|filter g >.b|BATCH 5|FAIRBY f|KEYLIMIT 6|PriorityBy p|" +
			"RATE 7 8|KEYRATE 9 10|EXPIRE 11|EXCLUSIVE|PERSHARD"
		count = r.IntN(6)
	}
	for range count {
		option := strings.Fields(pick(options))
		if r.IntN(5) == 0 {
			option[len(option)-1-r.IntN(max(len(option)-1, 1))] = pick(oddSettings)
		}
		words = append(words, option...)
	}
	if words[0] == "XQ.ALTER" && r.IntN(3) == 0 {
		words = append(words, "UNSET", strings.Fields(pick(options))[0])
	}
	if len(words) > 3 && r.IntN(20) == 0 {
		words = words[:len(words)-1]
	}
	return words
}

var oddSettings = "|k|-1|0|1|01|99|10000|10001|59999|1000000|1000001|1000000000|1000000001|2592000000|2592000001|" +
	"9223372036854775807|9223372036854775808|GROUP|ACKED|EXCLUSIVE|AC\u212aED|" + strings.Repeat("x", 1025)

// exampleOf returns an option with valid values, after the options that it needs, except ACKWAIT.
func exampleOf(o *queueopts.Option) (needed, words []string) {
	if len(o.Needs) > 0 {
		indirect, direct := exampleOf(queueopts.All.Find(o.Needs[0]))
		needed = append(indirect, direct...)
	}
	words = []string{o.Token}
	for i, v := range o.Arguments() {
		if v.Kind.IsNumber() {
			words = append(words, fmt.Sprint(v.Min+1+int64(i)))
		} else {
			words = append(words, "{k}"+o.Token)
		}
	}
	return needed, words
}

func TestEverySettingIsStoredShownAndGated(t *testing.T) {
	for _, o := range queueopts.All.Where(func(o *queueopts.Option) bool { return o != queueopts.PerShard }) {
		t.Run(o.Token, func(t *testing.T) {
			needed, words := exampleOf(o)
			if o.Token == "ACKWAIT" {
				needed = []string{"GROUP", "g"}
			} else if slices.Contains(queueopts.Group, o) {
				needed = append([]string{"GROUP", "g", "ACKWAIT", "100"}, needed...)
			}
			for _, name := range []string{"XQ.SET", "XQ.ALTER"} {
				set := slices.Concat([]string{name, "k"}, needed, words)
				checkSettingIsStored(t, set, words)
				if o.Level > 0 {
					checkSettingIsGated(t, set, o.Level)
				}
			}
		})
	}
}

func checkSettingIsStored(t *testing.T, set, option []string) {
	a := newApplier()
	a.do("XGROUP", "CREATE", "k", "g", "0", "MKSTREAM")
	reply := a.do(set...)
	_, dump, _ := strings.Cut(strings.TrimSuffix(a.do("DUMP", "k"), "\r\n"), "\r\n")
	restore := a.request("RESTORE", "{k}copy", "0", dump)
	reply += string(a.apply(restore))
	want := ""
	for _, word := range option {
		want += fmt.Sprintf("$%d\r\n%s\r\n", len(word), word)
	}
	if info := a.do("XQ.INFO", "{k}copy"); !strings.Contains(info, want) {
		t.Errorf("%s and RESTORE return %q, and the copy has %q", set, reply, info)
	}
	if level, _ := restore.Command.Needs(restore.Args); level < queueopts.Describe(option[0]).Level {
		t.Errorf("after %s, the dump needs only level %d", set, level)
	}
}

func checkSettingIsGated(t *testing.T, set []string, level uint32) {
	a := applierAt(level - 1)
	a.do("XGROUP", "CREATE", "k", "g", "0", "MKSTREAM")
	r := a.request(set...)
	if needs, _ := r.Command.Needs(r.Args); needs != level {
		t.Errorf("%s needs level %d, want %d", set, needs, level)
	}
	if reply := a.do(append([]string{"EVAL", "return redis.pcall(unpack(ARGV))", "0"}, set...)...); reply[0] != '-' {
		t.Errorf("below its level, %s in a script returns %q", set, reply)
	}
}
