package console_test

import (
	"fmt"
	"html"
	"net/url"
	"regexp"
	"testing"

	"github.com/millrace-io/millrace/internal/testing/must"
	"github.com/millrace-io/millrace/server/nodetest"
	"github.com/millrace-io/millrace/server/servertest"
)

// The console shows the XQ.SET before it sends it, and offers it only to users with the right to it.
func TestConsoleSetsWhatAGroupDoes(t *testing.T) {
	p := startNode(t)
	c := nodetest.Dial(t, p)
	c.Do(t, "XADD payments * f v")
	c.Do(t, "XGROUP CREATE payments ledger 0")
	c.Do(t, "ACL SETUSER guest on >x ~* +@read +@connection +millrace +acl|whoami +acl|dryrun")
	const path, form, offered = "/stream?key=payments", "/stream?key=payments&group=ledger", "XQ.SET payments GROUP ledger ACKWAIT 30000 DEADLETTER 5 {payments}.dead"
	r, guest := p.Reader(t, ""), p.Reader(t, "guest:x")
	r.Says(r.Open(form, nil), offered, true)
	guest.Says(guest.Open(form, nil), "Redelivery</i> <bdi>off", true)
	guest.Says(guest.Open(form, nil), "XQ.SET payments", false)
	guest.Says(guest.Open(path, nil), ">Edit<", false)

	set := func(r *servertest.Reader, dead string) string {
		return r.Open("/group/policy?key=payments&group=ledger", url.Values{"wait": {"30"}, "times": {"5"}, "dead": {dead}, "to": {path}})
	}
	r.Says(set(r, "dead"), "use a name such as {payments}.dead", true)
	guest.Says(set(guest, "{payments}.dead"), "You do not have permission to run "+offered, true)
	r.Says(r.Open(path, nil), "Redelivery</i> <bdi>off", true)
	r.Says(set(r, "{payments}.dead"), "Ack timeout</i> <bdi>30 s</bdi></span> <span><i>Max deliveries</i> <bdi>5<", true)
	r.Says(r.Open(form, nil), `class="soft">These are the current settings.</p></td>`, true)
}

// The console shows the XQ.SET for what a stream keeps before it sends it.
func TestConsoleSetsWhatAStreamKeeps(t *testing.T) {
	p := startNode(t)
	c := nodetest.Dial(t, p)
	c.Do(t, "XADD jobs * f v")
	c.Do(t, "ACL SETUSER guest on >x ~* +@read +@connection +millrace +acl|whoami +acl|dryrun")
	const path, command = "/stream?key=jobs", "XQ.SET jobs MAXLEN 0 ACKED REFUSE 1000"
	r, guest := p.Reader(t, ""), p.Reader(t, "guest:x")
	r.Says(r.Open(path, nil), "These are the current settings.", true)
	guest.Says(guest.Open(path, nil), "Edit retention", false)
	asked := r.Open(path+"&entries=0&acked=acked&refuse=1000", nil)
	r.Says(asked, command, true)
	r.Says(asked, "not applied yet: unacknowledged entries only; rejects writes above 1,000 entries.", true)
	r.Says(r.Open("/stream/keep?key=jobs", url.Values{"entries": {"0"}, "acked": {"on"}, "refuse": {"1000"}, "to": {path}}), "Applied: "+command, true)
	if got := fmt.Sprint(c.Do(t, "XQ.INFO jobs").([]any)[9]); got != "[MAXLEN 0 ACKED REFUSE 1000]" {
		t.Errorf("the stream has %s", got)
	}
}

func TestConsoleFindsAndUnsetsTheKeysOfACompactedStream(t *testing.T) {
	p := startNode(t)
	c := nodetest.Dial(t, p)
	c.Do(t, "XQ.SET prices MAXLEN 9 COMPACTBY sku")
	c.Do(t, "XADD prices 1-0 sku <b> cents 45")
	const path, command = "/stream?key=prices", "XQ.ALTER prices UNIQUEBY sku UNSET MAXLEN COMPACTBY"
	r := p.Reader(t, "")
	r.Says(r.Open(path, nil), "compacted by sku after 10 min", true)
	r.Says(r.Open(path+"&latest=%3Cb%3E", nil), `id="k1-0"`, true)
	r.Says(r.Open(path+"&latest=pear", nil), "This key has no entry", true)
	r.Says(r.Open(path+"&entries=&tombstone=gone", nil), "TOMBSTONE needs COMPACTBY", true)
	r.Says(r.Open(path+"&entries=&compact=cents", nil), "This deletes all but the latest entry for each value of the field cents.", true)
	r.Says(r.Open(path+"&entries=&compact=sku&tombstone=cents", nil), "true value in the field cents (such tombstones are 1 of the newest 1 entry).", true)
	r.Says(r.Open(path+"&entries=5&compact=sku", nil), "This lets MAXLEN delete latest entries too", true)
	r.Says(r.Open(path+"&entries=10&compact=sku", nil), "latest entries too", false)
	r.Says(r.Open(path+"&entries=&unique=sku", nil), command, true)
	r.Says(r.Open("/stream/keep?key=prices", url.Values{"entries": {""}, "unique": {"sku"}, "to": {path}}), "Retention: unlimited; unique jobs by sku", true)
	r.Says(r.Open(path, nil), "Latest entry by key", false)
	r.Submits("/stream/again?key=prices", "id=1-0", "is the copy, or an earlier job")
}

// addLetters has the group ledger of payments give up entries, one for each text of its consumer.
func addLetters(t *testing.T, c *servertest.Client, errors ...string) {
	t.Helper()
	for _, text := range errors {
		id := c.Do(t, "XADD payments * f v").(string)
		c.Do(t, "XREADGROUP GROUP ledger ann STREAMS payments >")
		c.Do(t, "XQ.NACK payments ledger ann FATAL IDS 1 "+id+" ERROR "+text)
	}
}

// Dead letters go back by their cause, one by one, or all; the page says what became of them, and why some stay.
func TestConsoleSendsDeadLettersBack(t *testing.T) {
	p := startNode(t)
	c := nodetest.Dial(t, p)
	c.Do(t, "XGROUP CREATE payments ledger 0 MKSTREAM")
	c.Do(t, "XQ.SET payments GROUP ledger ACKWAIT 1000 DEADLETTER 9 {payments}.dead")
	addLetters(t, c, "refused", "<b>", "<b>", "refused", "refused", "\xff")
	c.Do(t, "ACL SETUSER guest on >x ~* +@read +@connection +millrace +acl|whoami +acl|dryrun")
	const path, back = "/stream?key={payments}.dead", "/letters/back?key={payments}.dead"
	r, guest := p.Reader(t, ""), p.Reader(t, "guest:x")
	has := func(deadLetters, pending string) {
		t.Helper()
		if got := fmt.Sprint(c.Do(t, "XLEN {payments}.dead"), " ", c.Do(t, "XPENDING payments ledger").([]any)[0]); got != deadLetters+" "+pending {
			t.Errorf("%s letters and pending entries, want %s and %s", got, deadLetters, pending)
		}
	}
	first := r.Open(path, nil)
	r.Says(first, `ledger</bdi></a></td><td class="n">3<`, true)
	r.Says(first, `\xff`, true)
	guest.Says(guest.Open(path, nil), "<bdi>refused<", true)
	guest.Says(guest.Open(path, nil), "Redrive", false)
	guest.Says(guest.Open(back, url.Values{"all": {"all"}, "to": {path}}), "6 dead letters could not be redriven: User guest has no permissions", true)
	has("6", "0")

	cause := regexp.MustCompile(`name="cause" value="([^"]*error=refused[^"]*)"`).FindStringSubmatch(first)
	if cause == nil {
		t.Fatalf("no cause to choose in\n%s", first)
	}
	r.Says(r.Open(back, url.Values{"cause": {cause[1]}, "to": {path}}), "Redrove 3 dead letters.", true)
	has("3", "3")
	newest := c.Do(t, "XREVRANGE {payments}.dead + - COUNT 1").([]any)[0].([]any)[0].(string)
	r.Says(r.Open(path+"&id="+newest, nil), ">Redrive<", true)
	r.Says(r.Open(back, url.Values{"id": {newest}, "to": {path}}), "Redrove 1 dead letter.", true)
	has("2", "4")
	c.Do(t, "XTRIM payments MAXLEN 0")
	r.Says(r.Open(back, url.Values{"all": {"all"}, "to": {path}}), "Of these, 2 entries were no longer in the stream", true)
	has("0", "4")
	addLetters(t, c, "again")
	addLetters(t, c, "again")
	c.Expect(t, "XTRIM payments MAXLEN 0\nXQ.SET payments MAXLEN 1")
	reinserted := r.Open(back, url.Values{"all": {"all"}, "to": {path}})
	r.Says(reinserted, "Redrove 2 dead letters.", true)
	r.Says(reinserted, "no longer in the stream", false)
	addLetters(t, c, "again")
	addLetters(t, c, "again")
	c.Expect(t, "XTRIM payments MAXLEN 0\nXQ.SET payments GROUP ledger\nXQ.SET payments MAXLEN 1")
	r.Says(r.Open(back, url.Values{"all": {"all"}, "to": {path}}), "1 dead letter could not be redriven: FULL", true)
	c.Do(t, "XGROUP DESTROY payments ledger")
	r.Says(r.Open(back, url.Values{"all": {"all"}, "to": {path}}), "1 dead letter could not be redriven: NOGROUP", true)
}

// What is scheduled stands on the page of its stream. Users with the right to it can cancel it there.
func TestConsoleCancelsWhatIsScheduled(t *testing.T) {
	p := startNode(t)
	c := nodetest.Dial(t, p)
	c.Do(t, "XQ.SCHEDULE jobs \xff<b> IN 3600000 EVERY 60000 * do mail")
	for i := range 12 {
		c.Do(t, fmt.Sprintf("XQ.SCHEDULE jobs later-%02d AT 9000000000000 * do mail", i)) // all at the same time
	}
	c.Do(t, "ACL SETUSER guest on >x ~* +@read +@connection +millrace +acl|whoami +acl|dryrun")
	const path = "/stream?key=jobs"
	r, guest := p.Reader(t, ""), p.Reader(t, "guest:x")
	page := r.Open(path, nil)
	r.Says(page, "13 entries, added to the stream when due", true)
	r.Says(page, `\xff<b>`, true)
	r.Says(page, "repeats every 60 s", true)
	r.Says(page, "later-09", false)
	guest.Says(guest.Open(path, nil), "later-08", true)
	guest.Says(guest.Open(path, nil), ">Cancel ", false)
	r.Says(page, `>Cancel <span class="unseen">later-08<`, true)
	later := regexp.MustCompile(`href="([^"]*due=[^"]*)"`).FindStringSubmatch(page)
	if later == nil {
		t.Fatalf("no way to the later ones in\n%s", page)
	}
	page = r.Open(html.UnescapeString(later[1]), nil)
	r.Says(page, "later-09", true)
	r.Says(page, "later-11", true)
	r.Says(page, "later-08", false)

	cancel := func(form url.Values) string { return r.Open("/stream/cancel?key=jobs", form) }
	name := url.QueryEscape("\xff<b>")
	r.Says(cancel(url.Values{"name": {name}, "to": {path}}), "It will not be added", true)
	r.Says(cancel(url.Values{"name": {name}, "to": {path}, "yes": {"yes"}}), `Canceled \xff<b>.`, true)
	r.Says(cancel(url.Values{"name": {name}, "to": {path}, "yes": {"yes"}}), "Nothing was canceled", true)
	if all := c.Do(t, "XQ.SCHEDULED jobs - +").([]any); len(all) != 12 {
		t.Errorf("%d entries are scheduled", len(all))
	}
}

func TestConsoleAddsCronSchedules(t *testing.T) {
	p := startNode(t)
	c, r := nodetest.Dial(t, p), p.Reader(t, "")
	c.Do(t, "XQ.SCHEDULE jobs taken IN 3600000 EVERY 500000 * do mail")
	form := func(name, rule string) string {
		return "/stream?key=jobs&" + url.Values{"name": {name}, "cron": {rule}, "tz": {"Asia/Tokyo"}, "fields": {"do=<mail>"}}.Encode()
	}
	submit := func(path string) string {
		fields, err := url.ParseQuery(path)
		must.OK(t, err)
		return r.Open("/stream/cron?key=jobs&to=/stream%3Fkey=jobs", fields)
	}
	page := r.Open(form("", "0 9 * * mon-fri"), nil)
	if n := len(regexp.MustCompile(`<li>(Mon|Tue|Wed|Thu|Fri) [^<]* 09:00 JST`).FindAllString(page, -1)); n != 5 {
		t.Errorf("%d next times in\n%s", n, page)
	}
	r.Says(page, "repeats every 500 s", true)
	page = r.Open(form("a", "0 0 30 2 *"), nil)
	r.Says(page, "never fires", true)
	r.Says(page, `value="0 0 30 2 *"`, true)
	page = submit(form("taken", "@daily"))
	r.Says(page, "taken is already scheduled", true)
	page = submit(form("taken", "@daily") + "&replace=on")
	r.Says(page, "Scheduled taken.", true)
	r.Says(page, "<bdi>@daily</bdi></code> in <bdi>Asia/Tokyo", true)

	// The old schedules are in other shards.
	for _, line := range []string{"DEL jobs", "XQ.TOPIC jobs KEY do", "XQ.SCHEDULE jobs taken CRON @weekly * do a", "XQ.SCHEDULE jobs taken IN 900000 * do b"} {
		c.Do(t, line)
	}
	page = submit(form("taken", "@daily") + "&replace=on")
	r.Says(page, "<bdi>@daily</bdi>", true)
	r.Says(page, "<bdi>@weekly</bdi>", false)
}

func TestConsoleShowsDeliveryRules(t *testing.T) {
	p := startNode(t)
	c, r := nodetest.Dial(t, p), p.Reader(t, "")
	const group = "?key=mails&group=g"
	for _, line := range []string{
		"XADD mails * tenant <b>.eu", "XADD mails * tenant <b>.eu", "XGROUP CREATE mails g 0",
		"XQ.SET mails GROUP g ACKWAIT 600000 FILTER tenant *.eu FAIRBY tenant KEYLIMIT 1 RATE 50 500", "XREADGROUP GROUP g w STREAMS mails >",
	} {
		c.Do(t, line)
	}
	page := r.Source("/group"+group, nil)
	r.Says(page, "Every value with a backlog is at its limit", true)
	r.Says(page, `<bdi>&lt;b&gt;.eu</bdi></th><td class="n" data-is="Queued">1<`, true)
	r.Says(page, "Check its spelling", false)
	r.Says(r.Open("/stream"+group, nil), `These are the current settings.</p></td>`, true)
	r.Says(r.Open("/stream?key=mails&text=tenant=*.eu", nil), "Matches: 2 · Scanned: 2", true)
	back := url.Values{"to": {"/group" + group}}
	r.Says(r.Open("/group/pause"+group, back), "Delivery is paused until", true)
	metrics := r.Open("/metrics", nil)
	r.Says(metrics, `group="g",reason="paused"} 1`, true)
	r.Says(metrics, `group="g",setting="rate"} 100`, true)
	r.Says(r.Open("/group/resume"+group, back), "Delivery is paused", false)
	c.Do(t, "XQ.ALTER mails GROUP g FAIRBY tennant")
	r.Says(r.Open("/group"+group, nil), "No recent entry has the field <bdi>tennant", true)
}

func TestBacklogAndParkedJobsAreReported(t *testing.T) {
	p := startNode(t)
	c, r, scaler := nodetest.Dial(t, p), p.Reader(t, ""), p.Reader(t, "keda:x")
	c.Expect(t, `
		ACL SETUSER keda on >x %R~jobs +xinfo|groups +xq.info
		XGROUP CREATE jobs g 0 MKSTREAM
		XQ.SET jobs GROUP g ACKWAIT 600000 ORDERBY k`)
	scaler.Says(scaler.Open("/v1/streams/jobs/groups/g", nil), `"backlog": 0`, true)
	c.Expect(t, `
		XADD jobs 1 k a
		XADD jobs 2 k a
		XADD jobs 3 k a
		XREADGROUP GROUP g w STREAMS jobs >
		XQ.NACK jobs g w FATAL IDS 1 1
		XREADGROUP GROUP g w STREAMS jobs >`)
	const labels = `{db="db0",stream="jobs",group="g"} `
	for path, texts := range map[string][]string{
		"/v1/streams/jobs/groups/g": {`"backlog": 2`, `"lag_blocked": 1`, `"parked": 1`},
		"/readyz?writes":            {"jobs / g has 1 parked job."},
		"/metrics":                  {"backlog" + labels + "2", "lag_blocked" + labels + "1", "parked" + labels + "1"},
		"/group?key=jobs&group=g":   {"<dt>Backlog", "Blocked by key", "1 parked"},
		"/stream?key=jobs&id=1-0":   {"failed permanently"},
		"/stream?key=jobs&id=3-0":   {"same ORDERBY value"},
	} {
		page := r.Open(path, nil)
		for _, text := range texts {
			r.Says(page, text, true)
		}
	}
}
