//go:build !nohttp

package server

import (
	"fmt"
	"html"
	"io"
	"net/http"
	"net/http/cookiejar"
	"net/url"
	"regexp"
	"strings"
	"testing"

	"github.com/millrace-io/millrace/internal/testing/must"
)

// reader is a user of the console without a browser.
type reader struct {
	t     *testing.T
	http  http.Client
	base  string
	login string // user:password, or ""
}

func (p *process) reader(t *testing.T, login string) *reader {
	t.Helper()
	jar, err := cookiejar.New(nil) // has what was said after an action
	must.OK(t, err)
	return &reader{t, http.Client{Timeout: patience, Jar: jar, Transport: &http.Transport{DisableKeepAlives: true}}, "http://" + p.http.addr(), login}
}

// open returns a page as it is shown. With a form it presses a button first.
func (r *reader) open(path string, form url.Values) string {
	r.t.Helper()
	return html.UnescapeString(r.source(path, form))
}

// source is like open, but leaves the HTML escaped.
func (r *reader) source(path string, form url.Values) string {
	r.t.Helper()
	method, body := http.MethodGet, io.Reader(nil)
	if form != nil {
		method, body = http.MethodPost, strings.NewReader(form.Encode())
	}
	req, err := http.NewRequest(method, r.base+path, body)
	must.OK(r.t, err)
	req.Header.Set("Content-Type", "application/x-www-form-urlencoded")
	if user, password, ok := strings.Cut(r.login, ":"); ok {
		req.SetBasicAuth(user, password)
	}
	resp, err := r.http.Do(req)
	must.OK(r.t, err)
	defer resp.Body.Close()
	page, err := io.ReadAll(resp.Body)
	must.OK(r.t, err)
	return string(page)
}

// says checks that a page has a text, or has it not.
func (r *reader) says(page, text string, does bool) {
	r.t.Helper()
	if strings.Contains(page, text) != does {
		r.t.Errorf("says %q: %v, want %v\n%s", text, !does, does, page)
	}
}

// The console shows the XQ.SET before it sends it, and offers it only to users with the right to it.
func TestConsoleSetsWhatAGroupDoes(t *testing.T) {
	p := start(t, newDisk(), onHTTP("auto"))
	c := dial(t, p)
	c.do(t, "XADD payments * f v")
	c.do(t, "XGROUP CREATE payments ledger 0")
	c.do(t, "ACL SETUSER guest on >x ~* +@read +@connection +millrace +acl|whoami +acl|dryrun")
	const path, form, offered = "/stream?key=payments", "/stream?key=payments&group=ledger", "XQ.SET payments GROUP ledger ACKWAIT 30000 DEADLETTER 5 {payments}.dead"
	r, guest := p.reader(t, ""), p.reader(t, "guest:x")
	r.says(r.open(form, nil), offered, true)
	guest.says(guest.open(form, nil), "Redelivery</i> <bdi>off", true)
	guest.says(guest.open(form, nil), "XQ.SET", false)
	guest.says(guest.open(path, nil), ">Edit<", false)

	set := func(r *reader, command string) string {
		return r.open("/group/policy?key=payments&group=ledger", url.Values{"command": {command}, "to": {path}})
	}
	r.says(set(r, "XQ.SET payments GROUP ledger ACKWAIT 1000 DEADLETTER 1 dead"), "use a name such as {payments}.dead", true)
	guest.says(set(guest, offered), "no permissions", true)
	r.says(r.open(path, nil), "Redelivery</i> <bdi>off", true)
	r.says(set(r, offered), "Ack timeout</i> <bdi>30 s</bdi></span> <span><i>Max deliveries</i> <bdi>5<", true)
	r.says(r.open(form, nil), `class="soft">These are the current settings.</p></td>`, true)
}

// The console shows the XQ.SET for what a stream keeps before it sends it.
func TestConsoleSetsWhatAStreamKeeps(t *testing.T) {
	p := start(t, newDisk(), onHTTP("auto"))
	c := dial(t, p)
	c.do(t, "XADD jobs * f v")
	c.do(t, "ACL SETUSER guest on >x ~* +@read +@connection +millrace +acl|whoami +acl|dryrun")
	const path, command = "/stream?key=jobs", "XQ.SET jobs MAXLEN 0 ACKED REFUSE 1000"
	r, guest := p.reader(t, ""), p.reader(t, "guest:x")
	r.says(r.open(path, nil), "These are the current settings.", true)
	guest.says(guest.open(path, nil), "Edit retention", false)
	asked := r.open(path+"&entries=0&acked=acked&refuse=1000", nil)
	r.says(asked, command, true)
	r.says(asked, "not applied yet: unacknowledged entries only; rejects writes above 1,000 entries.", true)
	r.says(r.open("/stream/keep?key=jobs", url.Values{"command": {command}, "to": {path}}), "Applied: "+command, true)
	if got := fmt.Sprint(c.do(t, "XQ.INFO jobs").([]any)[9]); got != "[MAXLEN 0 ACKED REFUSE 1000]" {
		t.Errorf("the stream has %s", got)
	}
}

// addLetters has the group ledger of payments give up entries, one for each text of its consumer.
func addLetters(t *testing.T, c *client, errors ...string) {
	t.Helper()
	for _, text := range errors {
		id := c.do(t, "XADD payments * f v").(string)
		c.do(t, "XREADGROUP GROUP ledger ann STREAMS payments >")
		c.do(t, "XQ.NACK payments ledger ann FATAL IDS 1 "+id+" ERROR "+text)
	}
}

// Dead letters go back by their cause, one by one, or all; the page says what became of them, and why some stay.
func TestConsoleSendsDeadLettersBack(t *testing.T) {
	p := start(t, newDisk(), onHTTP("auto"))
	c := dial(t, p)
	c.do(t, "XGROUP CREATE payments ledger 0 MKSTREAM")
	c.do(t, "XQ.SET payments GROUP ledger ACKWAIT 1000 DEADLETTER 9 {payments}.dead")
	addLetters(t, c, "refused", "<b>", "<b>", "refused", "refused", "\xff")
	c.do(t, "ACL SETUSER guest on >x ~* +@read +@connection +millrace +acl|whoami +acl|dryrun")
	const path, back = "/stream?key={payments}.dead", "/letters/back?key={payments}.dead"
	r, guest := p.reader(t, ""), p.reader(t, "guest:x")
	has := func(deadLetters, pending string) {
		t.Helper()
		if got := fmt.Sprint(c.do(t, "XLEN {payments}.dead"), " ", c.do(t, "XPENDING payments ledger").([]any)[0]); got != deadLetters+" "+pending {
			t.Errorf("%s letters and pending entries, want %s and %s", got, deadLetters, pending)
		}
	}
	first := r.open(path, nil)
	r.says(first, `ledger</bdi></a></td><td class="n">3<`, true)
	r.says(first, `\xff`, true)
	guest.says(guest.open(path, nil), "<bdi>refused<", true)
	guest.says(guest.open(path, nil), "Redrive", false)
	guest.says(guest.open(back, url.Values{"all": {"all"}, "to": {path}}), "6 dead letters could not be redriven: User guest has no permissions", true)
	has("6", "0")

	cause := regexp.MustCompile(`name="cause" value="([^"]*error=refused[^"]*)"`).FindStringSubmatch(first)
	if cause == nil {
		t.Fatalf("no cause to choose in\n%s", first)
	}
	r.says(r.open(back, url.Values{"cause": {cause[1]}, "to": {path}}), "Redrove 3 dead letters.", true)
	has("3", "3")
	newest := c.do(t, "XREVRANGE {payments}.dead + - COUNT 1").([]any)[0].([]any)[0].(string)
	r.says(r.open(path+"&id="+newest, nil), ">Redrive<", true)
	r.says(r.open(back, url.Values{"id": {newest}, "to": {path}}), "Redrove 1 dead letter.", true)
	has("2", "4")
	c.do(t, "XTRIM payments MAXLEN 0")
	r.says(r.open(back, url.Values{"all": {"all"}, "to": {path}}), "Of these, 2 entries were no longer in the stream", true)
	has("0", "4")
	addLetters(t, c, "again")
	addLetters(t, c, "again")
	c.expect(t, "XTRIM payments MAXLEN 0\nXQ.SET payments MAXLEN 1")
	r.says(r.open(back, url.Values{"all": {"all"}, "to": {path}}), "1 dead letter could not be redriven: FULL", true)
	c.do(t, "XGROUP DESTROY payments ledger")
	r.says(r.open(back, url.Values{"all": {"all"}, "to": {path}}), "1 dead letter could not be redriven: NOGROUP", true)
}

// What is scheduled stands on the page of its stream. Users with the right to it can cancel it there.
func TestConsoleCancelsWhatIsScheduled(t *testing.T) {
	p := start(t, newDisk(), onHTTP("auto"))
	c := dial(t, p)
	c.do(t, "XQ.SCHEDULE jobs \xff<b> IN 3600000 EVERY 60000 * do mail")
	for i := range 12 {
		c.do(t, fmt.Sprintf("XQ.SCHEDULE jobs later-%02d AT 9000000000000 * do mail", i)) // all at the same time
	}
	c.do(t, "ACL SETUSER guest on >x ~* +@read +@connection +millrace +acl|whoami +acl|dryrun")
	const path = "/stream?key=jobs"
	r, guest := p.reader(t, ""), p.reader(t, "guest:x")
	page := r.open(path, nil)
	r.says(page, "13 entries, added to the stream when due", true)
	r.says(page, `\xff<b>`, true)
	r.says(page, "repeats every 60 s", true)
	r.says(page, "later-09", false)
	guest.says(guest.open(path, nil), "later-08", true)
	guest.says(guest.open(path, nil), ">Cancel ", false)
	r.says(page, `>Cancel <span class="unseen">later-08<`, true)
	later := regexp.MustCompile(`href="([^"]*due=[^"]*)"`).FindStringSubmatch(page)
	if later == nil {
		t.Fatalf("no way to the later ones in\n%s", page)
	}
	page = r.open(html.UnescapeString(later[1]), nil)
	r.says(page, "later-09", true)
	r.says(page, "later-11", true)
	r.says(page, "later-08", false)

	cancel := func(form url.Values) string { return r.open("/stream/cancel?key=jobs", form) }
	name := url.QueryEscape("\xff<b>")
	r.says(cancel(url.Values{"name": {name}, "to": {path}}), "It will not be added", true)
	r.says(cancel(url.Values{"name": {name}, "to": {path}, "yes": {"yes"}}), `Canceled \xff<b>.`, true)
	r.says(cancel(url.Values{"name": {name}, "to": {path}, "yes": {"yes"}}), "Nothing was canceled", true)
	if all := c.do(t, "XQ.SCHEDULED jobs - +").([]any); len(all) != 12 {
		t.Errorf("%d entries are scheduled", len(all))
	}
}

func TestConsoleAddsCronSchedules(t *testing.T) {
	p := start(t, newDisk(), onHTTP("auto"))
	c, r := dial(t, p), p.reader(t, "")
	c.do(t, "XQ.SCHEDULE jobs taken IN 3600000 EVERY 500000 * do mail")
	form := func(name, rule string) string {
		return "/stream?key=jobs&" + url.Values{"name": {name}, "cron": {rule}, "tz": {"Asia/Tokyo"}, "fields": {"do=<mail>"}}.Encode()
	}
	submit := func(path string) string {
		page, sent := r.source(path, nil), url.Values{}
		for _, m := range regexp.MustCompile(`/stream/cron[^>]*><input [^>]* value="([^"]*)"><input [^>]* value="([^"]*)"`).FindAllStringSubmatch(page, 1) {
			sent = url.Values{"to": {html.UnescapeString(m[1])}, "command": {html.UnescapeString(m[2])}}
		}
		return r.open("/stream/cron?key=jobs", sent)
	}
	page := r.open(form("", "0 9 * * mon-fri"), nil)
	if n := len(regexp.MustCompile(`<li>(Mon|Tue|Wed|Thu|Fri) [^<]* 09:00 JST`).FindAllString(page, -1)); n != 5 {
		t.Errorf("%d next times in\n%s", n, page)
	}
	r.says(page, "repeats every 500 s", true)
	page = r.open(form("a", "0 0 30 2 *"), nil)
	r.says(page, "never fires", true)
	r.says(page, `value="0 0 30 2 *"`, true)
	page = submit(form("taken", "@daily"))
	r.says(page, "taken is already scheduled", true)
	r.says(page, "do=<mail></textarea>", true)
	page = submit(form("taken", "@daily") + "&replace=on")
	r.says(page, "Scheduled taken.", true)
	r.says(page, "<bdi>@daily</bdi></code> in <bdi>Asia/Tokyo", true)
	r.says(page, "do=<mail></textarea>", false)

	// The old schedules are in other shards.
	for _, line := range []string{"DEL jobs", "XQ.TOPIC jobs KEY do", "XQ.SCHEDULE jobs taken CRON @weekly * do a", "XQ.SCHEDULE jobs taken IN 900000 * do b"} {
		c.do(t, line)
	}
	page = submit(form("taken", "@daily") + "&replace=on")
	r.says(page, "<bdi>@daily</bdi>", true)
	r.says(page, "<bdi>@weekly</bdi>", false)
}

func TestConsoleShowsDeliveryRules(t *testing.T) {
	p := start(t, newDisk(), onHTTP("auto"))
	c, r := dial(t, p), p.reader(t, "")
	const group = "?key=mails&group=g"
	for _, line := range []string{
		"XADD mails * tenant <b>.eu", "XADD mails * tenant <b>.eu", "XGROUP CREATE mails g 0",
		"XQ.SET mails GROUP g ACKWAIT 600000 FILTER tenant *.eu FAIRBY tenant KEYLIMIT 1 RATE 50 500", "XREADGROUP GROUP g w STREAMS mails >",
	} {
		c.do(t, line)
	}
	page := r.source("/group"+group, nil)
	r.says(page, "Every value with a backlog is at its limit", true)
	r.says(page, `<bdi>&lt;b&gt;.eu</bdi></th><td class="n" data-is="Queued">1<`, true)
	r.says(page, "Check its spelling", false)
	r.says(r.open("/stream"+group, nil), `These are the current settings.</p></td>`, true)
	r.says(r.open("/stream?key=mails&text=tenant=*.eu", nil), "Matches: 2 · Scanned: 2", true)
	back := url.Values{"to": {"/group" + group}}
	r.says(r.open("/group/pause"+group, back), "Delivery is paused until", true)
	metrics := r.open("/metrics", nil)
	r.says(metrics, `group="g",reason="paused"} 1`, true)
	r.says(metrics, `group="g",setting="rate"} 100`, true)
	r.says(r.open("/group/resume"+group, back), "Delivery is paused", false)
	c.do(t, "XQ.ALTER mails GROUP g FAIRBY tennant")
	r.says(r.open("/group"+group, nil), "No recent entry has the field <bdi>tennant", true)
}

func TestBacklogAndParkedJobsAreReported(t *testing.T) {
	p := start(t, newDisk(), onHTTP("auto"))
	c, r, scaler := dial(t, p), p.reader(t, ""), p.reader(t, "keda:x")
	c.expect(t, `
		ACL SETUSER keda on >x %R~jobs +xinfo|groups +xq.info
		XGROUP CREATE jobs g 0 MKSTREAM
		XQ.SET jobs GROUP g ACKWAIT 600000 ORDERBY k`)
	scaler.says(scaler.open("/v1/streams/jobs/groups/g", nil), `"backlog": 0`, true)
	c.expect(t, `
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
		"/group?key=jobs&group=g":   {"<dt>Backlog", "Blocked by key", ">parked<"},
		"/stream?key=jobs&id=1-0":   {"failed permanently"},
		"/stream?key=jobs&id=3-0":   {"same ORDERBY value"},
	} {
		page := r.open(path, nil)
		for _, text := range texts {
			r.says(page, text, true)
		}
	}
}
