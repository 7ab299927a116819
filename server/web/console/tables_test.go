package console_test

import (
	"fmt"
	"html"
	"net/url"
	"regexp"
	"strings"
	"testing"

	"github.com/millrace-io/millrace/internal/testing/suite"
	"github.com/millrace-io/millrace/internal/testing/waittest"
	"github.com/millrace-io/millrace/server"
	"github.com/millrace-io/millrace/server/nodetest"
	"github.com/millrace-io/millrace/server/servertest"
)

// markup is a name that is not UTF-8, and that would add an element to a page that does not escape it.
const markup = "<img/src=x>\xff"

// submatches returns the first group of each match in the source of a page, unescaped.
func submatches(source, pattern string) (all []string) {
	for _, m := range regexp.MustCompile(pattern).FindAllStringSubmatch(source, -1) {
		all = append(all, html.UnescapeString(m[1]))
	}
	return all
}

func TestConsoleSortsAllGroups(t *testing.T) {
	suite.Heavy(t, suite.NoRace, "slow with -race; other tests of the console run the same goroutines")
	t.Parallel()
	p := startNode(t)
	c := nodetest.Dial(t, p)
	for _, command := range []string{
		"XADD a 1700000000000 f v", "XADD a * f v", "XADD a * f v", "XGROUP CREATE a old 0", "XGROUP CREATE a busy 0", "XREADGROUP GROUP busy w STREAMS a >",
		"XGROUP CREATE b crew $ MKSTREAM", "XGROUP CREATECONSUMER b crew w1", "XGROUP CREATECONSUMER b crew w2",
		"SELECT 1", "XGROUP CREATE " + markup + " " + markup + " $ MKSTREAM", "ACL SETUSER guest on >x +@connection +millrace|streams",
	} {
		c.Do(t, command)
	}
	r := p.Reader(t, "")
	groups := func(r *servertest.Reader, query string) []string {
		return submatches(r.Source("/groups?"+query, nil), `<td><a href="/group[^>]*><b><bdi>([^<]*)`)
	}
	const odd = `<img/src=x>\xff`
	for query, want := range map[string]string{
		"": "old " + odd + " busy crew", "by=nonsense&skip=-1": "old " + odd + " busy crew", "by=stream": odd + " busy old crew",
		"by=group": odd + " busy crew old", "by=lag": "old " + odd + " busy crew", "by=pending": "busy " + odd + " old crew",
		"by=consumers": "crew busy " + odd + " old", "by=oldest&text=a": "old busy", "text=bus": "busy", "text=cr?w": "crew", "text=%ff": odd,
		"skip=99999999999999999999": "",
	} {
		if got := strings.Join(groups(r, query), " "); got != want {
			t.Errorf("%s: %s, want %s", query, got, want)
		}
	}
	r.Says(r.Source("/groups", nil), "<img", false)
	r.Says(r.Open("/", nil), `href="/groups">Groups`, true)

	for i := range 150 { // more than MILLRACE STREAMS returns for so few streams
		c.Do(t, fmt.Sprintf("XGROUP CREATE many g%03d $ MKSTREAM", i))
	}
	if first, second := groups(r, "text=many"), groups(r, "text=many&skip=100"); len(first) != 100 || len(second) != 50 || second[49] != "g149" {
		t.Errorf("pages of %d and %d groups", len(first), len(second))
	}
	r.Says(r.Open("/groups", nil), "Partial list", false)
	guest := p.Reader(t, "guest:x")
	guest.Says(guest.Open("/groups?text=many", nil), "140 groups were not loaded", true)
}

func TestConsoleFormatsJSON(t *testing.T) {
	t.Parallel()
	p := startNode(t)
	c := nodetest.Dial(t, p)
	const value, want = `{"z":1.10,"a":["\u00e9<img>"]}`, "{\n  \"z\": 1.10,\n  \"a\": [\n    \"\\u00e9<img>\"\n  ]\n}"
	c.DoWords(t, "XADD", "s", "1-0", "json", value, "broken", `{"a":`+markup)
	c.DoWords(t, "SET", "k", value)
	r := p.Reader(t, "")
	for _, path := range []string{"/stream?key=s", "/entry?key=s&id=1-0", "/key?key=k"} {
		r.Says(r.Open(path, nil), want, true)
		r.Says(r.Source(path, nil), "<img", false)
	}
}

func TestConsoleShowsAKeyTree(t *testing.T) {
	suite.Heavy(t, suite.NoRace, "slow with -race; other tests of the console run the same goroutines")
	t.Parallel()
	p := startNode(t)
	c := nodetest.Dial(t, p)
	for _, key := range []string{"user:1:name", "user:1:mail", "user:2:name", "u*:1", "u*:2", markup + ":1", "plain"} {
		c.DoWords(t, "SET", key, "v")
	}
	c.Do(t, "XADD user:stream * f v")
	r := p.Reader(t, "")
	source := r.Source("/keys", nil)
	r.Says(source, "<bdi>user:</bdi></a><i>3</i>", true)
	r.Says(source, "<img", false)
	r.Says(source, "Partial scan", false)
	links, counts := submatches(source, `<a href="(/keys[^"]*prefix=[^"]*)"`), submatches(source, `</a><i>(\d+)</i>`)
	if len(links) != 5 || len(counts) != 5 {
		t.Fatalf("prefixes %q with counts %q", links, counts)
	}
	for i, link := range links {
		if listed := submatches(r.Source(link, nil), `href="(/key\?)`); fmt.Sprint(len(listed)) != counts[i] {
			t.Errorf("%s lists %d keys, and the tree counts %s", link, len(listed), counts[i])
		}
	}

	many := []string{"MSET"}
	for i := range 20_000 { // more prefixes than a tree counts
		many = append(many, fmt.Sprintf("{t}%d:a:b:k", i), "v")
	}
	c.DoWords(t, many...)
	source = r.Source("/keys", nil)
	r.Says(source, "Partial scan: the counts cover only", true)
	if len(source) > 200_000 {
		t.Errorf("the page has %d bytes", len(source))
	}
}

// Errors that differ only in numbers and IDs are one cause. Listing, redriving and deleting a cause affect exactly its dead letters.
func TestConsoleGroupsDeadLettersByMaskedCause(t *testing.T) {
	t.Parallel()
	p := startNode(t)
	c := nodetest.Dial(t, p)
	c.Do(t, "XGROUP CREATE payments ledger 0 MKSTREAM")
	c.Do(t, "XQ.SET payments GROUP ledger ACKWAIT 600000 DEADLETTER 9 {payments}.dead")
	refused := func(i int) string { return fmt.Sprintf("dial:10.0.0.%d:%d:refused", i, 50_000+i) }
	for i := range 7 {
		addLetters(t, c, refused(i), fmt.Sprintf("%s/%08x-aaaa-4bcd-8000-00000000000%d", markup, i<<20, i), refused(100+i))
	}
	r := p.Reader(t, "")
	source := r.Source("/letters", nil)
	r.Says(source, "<img", false)
	lists := submatches(source, `href="(/letters\?cause[^"#]*)`)
	causes, lasts := submatches(source, `name="cause" value="([^"]*)"`), submatches(source, `name="last" value="([^"]*)"`)
	if len(lists) != 2 || len(causes) != 2 {
		t.Fatalf("causes %q", causes)
	}
	for i, want := range []int{14, 7} {
		if listed := submatches(r.Source(lists[i], nil), `name="(letter)"`); len(listed) != want {
			t.Errorf("%s lists %d dead letters, want %d", lists[i], len(listed), want)
		}
	}
	r.Says(r.Open("/letters?cause=%25", nil), "invalid cause", true)

	addLetters(t, c, refused(200)) // the page has not counted it
	row := func(i int) url.Values { return url.Values{"cause": {causes[i]}, "last": {lasts[i]}, "yes": {"yes"}} }
	r.Says(r.Open("/letters/back?key={payments}.dead", row(0)), "Redrove 14 dead letters.", true)
	r.Says(r.Open("/letters/delete?key={payments}.dead", row(1)), "Deleted 7 dead letters.", true)
	if left := c.Do(t, "XRANGE {payments}.dead - +").([]any); len(left) != 1 || !strings.Contains(fmt.Sprint(left), refused(200)) {
		t.Errorf("dead letters left: %q", left)
	}
}

func TestConsolePutsActionsAboveEntries(t *testing.T) {
	t.Parallel()
	p := startNode(t)
	nodetest.Dial(t, p).Do(t, "XADD "+markup+" * f v")
	r := p.Reader(t, "")
	above, _, _ := strings.Cut(r.Source("/stream?key="+url.QueryEscape(markup), nil), `id="entries"`)
	for _, action := range []string{"/stream/add", "/group/make", "Edit retention", "/stream/trim", "/stream/remove"} {
		r.Says(above, action, true)
	}
	r.Says(above, "<img", false)
	r.Says(r.Open("/nodes", nil), "/nodes/split", false) // a standalone node
}

func TestConsoleSplitsAndMergesPartitions(t *testing.T) {
	suite.Heavy(t, suite.Gate, "a further cluster whose partitions move; see TestNodeServesPartitionsThatItDoesNotHave")
	t.Parallel()
	nodes, _ := nodetest.ThreeNodesOn(t, server.Outside(nil), servertest.OnHTTP("auto"))
	c := nodetest.Dial(t, nodes[0])
	c.Must(t, "ACL SETUSER guest on >x ~* +@read +@connection +millrace|overview")
	for i := range 50 {
		c.Must(t, fmt.Sprintf("SET key%d v", i))
	}
	admin, guest := nodes[0].Reader(t, ""), nodes[0].Reader(t, "guest:x")
	confirmed := func(partition string) url.Values {
		return url.Values{"partition": {partition}, "to": {"/nodes"}, "yes": {"yes"}}
	}
	offers := func(button string) bool { return strings.Contains(admin.Open("/nodes", nil), `aria-label="`+button) }
	waittest.Until(t, "the page offers a split", func() bool { return offers("Split partition 0") })
	guest.Says(guest.Open("/nodes", nil), "/nodes/split", false)
	guest.Says(guest.Open("/nodes/split", confirmed("0")), "Failed: User guest has no permissions", true)
	admin.Says(admin.Open("/nodes/split", confirmed("9")), "Failed: ", true)
	admin.Says(admin.Source("/nodes/merge", confirmed(markup)), "invalid partition number: &lt;img", true)
	admin.Says(admin.Open("/nodes/split?partition=0&yes=yes", nil), "Method Not Allowed", true)
	admin.Says(admin.Open("/nodes/split", url.Values{"partition": {"0"}}), "Split partition 0?", true)
	c.Must(t, "MSET {06S} 1 c 2") // slots 0 and 7365
	admin.Says(admin.Open("/nodes/split", url.Values{"partition": {"0"}}), "A client recently ran MSET", true)
	admin.Says(admin.Open("/nodes/merge", url.Values{"partition": {"1"}}), "Merge partition 1?", true)

	// The cluster rejects an operation while it is busy with another.
	accepted := func(path, partition, says string) {
		waittest.Until(t, says, func() bool { return strings.Contains(admin.Open(path, confirmed(partition)), says) })
	}
	accepted("/nodes/split", "1", "Splitting partition 1.")
	waittest.Until(t, "partition 2 has slots", func() bool { return offers("Merge partition 2") })
	accepted("/nodes/merge", "2", "Merging partition 2.")
	waittest.Until(t, "partition 2 is gone", func() bool { return !offers("Merge partition 2") })
}
