package console

import (
	"bytes"
	"crypto/sha256"
	"embed"
	"errors"
	"fmt"
	"html/template"
	"io"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/millrace-io/millrace/internal/redisconn"
	"github.com/millrace-io/millrace/server/web/loopback"
)

//go:embed pages
var files embed.FS

// page is a console page: its template, and the function that loads its data.
type page struct {
	name string // name of the template in the pages directory
	nav  string // path of the navigation link to highlight
	load func(r *request) (title string, data any, err error)
	// static disables live updates.
	static bool
}

// pages maps paths to pages.
var pages = map[string]*page{
	"/{$}":       {name: "overview", nav: "/", load: loadOverview},
	"/nodes":     {name: "nodes", nav: "/nodes", load: loadNodes},
	"/streams":   {name: "streams", nav: "/streams", load: loadStreams},
	"/stream":    {name: "stream", nav: "/streams", load: loadStream},
	"/entry":     {name: "entry", nav: "/streams", load: loadEntry},
	"/groups":    {name: "groups", nav: "/groups", load: loadGroups},
	"/group":     {name: "group", nav: "/groups", load: loadGroup},
	"/job":       {name: "job", nav: "/groups", load: loadJob},
	"/workflows": {name: "workflows", nav: "/groups", load: loadWorkflows},
	"/workflow":  {name: "workflow", nav: "/groups", load: loadWorkflow},
	"/letters":   {name: "letters", nav: "/letters", load: loadDeadLetters},
	"/clients":   {name: "clients", nav: "/clients", load: loadClients},
	"/users":     {name: "users", nav: "/users", load: loadUsers},
	"/keys":      {name: "keys", nav: "/keys", load: loadKeys, static: true},
	"/key":       {name: "key", nav: "/keys", load: loadKey},
	"/history":   {name: "history", nav: "/history", load: loadHistory},
	"/channels":  {name: "channels", nav: "/channels", load: loadChannels},
	"/moving":    {name: "moving", nav: "/moving", load: loadImport},
	"/terminal":  terminalPage,
	"/find":      {name: "find", load: loadFind},
}

// redirect is the error with which a page's loader redirects to another URL.
type redirect string

func (r redirect) Error() string { return "see " + string(r) }

// errorPage is the page that shows an error.
var errorPage = &page{name: "trouble"}

// view is the data passed to a template.
type view struct {
	Title   string
	Nav     []link
	Visitor *currentUser
	Said    string // the outcome of the user's last action
	Live    bool
	Now     time.Time // in the viewer's time zone; set for pages that have a loader
	Data    any

	may    func(command ...any) bool
	menu   menu
	draft  url.Values // the input to restore, or nil
	denied []string   // the commands for which the loader or the template has hidden something
}

// menu holds the server state that the navigation shows.
type menu struct {
	deadLetters int  // number of dead letters
	importing   bool // there is an import from Redis
}

// menu returns the server state that the navigation bar shows, or the zero value if the user lacks permission. It reuses an overview
// report that the page has already loaded.
func (r *request) menu() menu {
	if r.newest == nil {
		if _, err := r.report(); err != nil {
			return menu{}
		}
	}
	return menu{countDeadLetters(r.newest), r.newest.Import() != nil}
}

// May reports whether the user may run a command, which must include all its arguments. Pages hide the buttons for other commands.
func (v *view) May(command ...any) bool {
	if !v.permits(command...) {
		v.denied = append(v.denied, commandName(command))
		return false
	}
	return true
}

// permits is like May, but does not add the command to Denied.
func (v *view) permits(command ...any) bool { return v.may != nil && v.may(command...) }

// Denied lists the commands whose buttons the page has hidden so far, or returns "".
func (v *view) Denied() string {
	const maxNamed = 4
	var names []string
	for _, name := range v.denied {
		if !slices.Contains(names, name) {
			names = append(names, name)
		}
	}
	if len(names) > maxNamed {
		names = append(names[:maxNamed-1], fmt.Sprint(len(names)-maxNamed+1, " other commands"))
	}
	if len(names) < 2 {
		return strings.Join(names, "")
	}
	return strings.Join(names[:len(names)-1], ", ") + " and " + names[len(names)-1]
}

// commandName returns the name of a command, with its subcommand.
func commandName(command []any) string {
	name := fmt.Sprint(command[0])
	if len(command) > 1 && slices.Contains([]string{"ACL", "CLIENT", "CONFIG", "MILLRACE", "XGROUP", "XQ.WORKFLOW"}, name) {
		return name + " " + fmt.Sprint(command[1])
	}
	return name
}

// link is a navigation link.
type link struct {
	Path, Name string
	Here       bool
	Count      int   // number shown as a badge
	needs      []any // command that the user must be permitted to run; nil shows the link to everyone
}

var navigation = []link{
	{Path: "/", Name: "Overview"},
	{Path: "/streams", Name: "Streams"},
	{Path: "/groups", Name: "Groups", needs: []any{"MILLRACE", "STREAMS"}},
	{Path: "/letters", Name: "Dead letters", needs: []any{"MILLRACE", "OVERVIEW"}},
	{Path: "/keys", Name: "Keys"},
	{Path: "/channels", Name: "Channels", needs: []any{"PUBSUB", "CHANNELS"}},
	{Path: "/clients", Name: "Clients", needs: []any{"MILLRACE", "CLIENTS"}},
	{Path: "/nodes", Name: "Nodes"},
	{Path: "/history", Name: "History", needs: []any{"MILLRACE", "HISTORY", "-", "+", 1}},
	{Path: "/users", Name: "Users", needs: []any{"ACL", "GETUSER", "default"}},
	{Path: "/terminal", Name: "Terminal"},
	{Path: "/moving", Name: "Import"},
}

func navigationAt(path string, m menu, may func(command ...any) bool) (all []link) {
	for _, e := range navigation {
		if e.Path == "/moving" && !m.importing {
			continue
		}
		if e.needs == nil || may(e.needs...) {
			e.Here = e.Path == path
			if e.Path == "/letters" {
				e.Count = m.deadLetters
			}
			all = append(all, e)
		}
	}
	return all
}

// templates returns each page's template within the common frame. Parsing takes 10 ms, so it is deferred until the first request.
var templates = sync.OnceValue(parsePages)

func parsePages() map[string]*template.Template {
	frame := template.Must(template.New("frame.html").Funcs(templateFuncs).ParseFS(files, "pages/frame.html", "pages/parts.html"))
	all, err := files.ReadDir("pages")
	if err != nil {
		panic(err) // the directory is embedded
	}
	parsed := make(map[string]*template.Template)
	for _, f := range all {
		name := strings.TrimSuffix(f.Name(), ".html")
		if name != "frame" && name != "parts" {
			parsed[name] = template.Must(template.Must(frame.Clone()).ParseFS(files, "pages/"+f.Name()))
		}
	}
	return parsed
}

// show serves a page, or the event stream that updates it.
func (c *Console) show(p *page) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		req := c.connect(w, r)
		if req == nil {
			return
		}
		defer req.conn.Close()
		if r.Header.Get("Accept") == "text/event-stream" {
			c.follow(w, req, p)
			return
		}
		req.draft = c.draft(r)
		title, data, err := p.load(req)
		var other redirect
		if errors.As(err, &other) {
			http.Redirect(w, r, string(other), http.StatusSeeOther)
			return
		}
		if err != nil {
			c.failAs(w, r, err, req.may)
			return
		}
		dropDraft(w, r)
		c.render(w, r, http.StatusOK, p, &view{
			Title: title, Said: popNotice(w, r), Live: !p.static, Now: req.now(), Data: data, may: req.may, menu: req.menu(), draft: req.draft,
			denied: slices.Clip(req.denied),
		})
	})
}

// render writes a whole page.
func (c *Console) render(w http.ResponseWriter, r *http.Request, status int, p *page, v *view) {
	v.Nav = navigationAt(p.nav, v.menu, v.permits)
	if p != loginPage {
		v.Visitor = c.logins.currentUser(r)
	}
	var b bytes.Buffer
	if err := templates()[p.name].ExecuteTemplate(&b, "frame.html", v); err != nil {
		c.logger.Error("console page failed to render", "code", "http-render-failed", "page", p.name, "err", err)
		http.Error(w, "the page failed to render; see the node's log", http.StatusInternalServerError)
		return
	}
	w.Header().Set("Content-Type", "text/html; charset=utf-8")
	w.Header().Set("Cache-Control", "no-store")
	w.WriteHeader(status)
	_, _ = io.WriteString(w, prepareForms(b.String(), c.newToken(), v.draft)) // fails if the client has disconnected
}

const (
	// liveEvery is how often an open page is updated.
	liveEvery = 2 * time.Second
	// keepaliveEvery is how often an unchanged page is sent again, to show that the connection is alive.
	keepaliveEvery = 20 * time.Second
	// maxUpdateInterval is the longest interval between updates of a page that is slow to load.
	maxUpdateInterval = 10 * time.Second
)

// updateInterval returns the delay before the next update of a page, given its load time. It aims to spend at most 2% of the time
// loading.
func updateInterval(took time.Duration) time.Duration {
	return min(max(50*took, liveEvery), maxUpdateInterval)
}

// follow streams live updates: it sends the main part of a page whenever it changes, until the browser closes the page. It also
// returns when any ACL user changes; the browser then reconnects, and its login is checked again.
func (c *Console) follow(w http.ResponseWriter, r *request, p *page) {
	loopback.StreamHeader(w.Header(), "text/event-stream")
	out := http.NewResponseController(w)
	tick := time.NewTicker(liveEvery)
	defer tick.Stop()
	var last [sha256.Size]byte
	lastSent := time.Now()
	for !r.conn.IsStale() {
		began := time.Now()
		r.denied = nil
		event, body := "main", new(bytes.Buffer)
		title, data, err := p.load(r)
		name := p.name
		if isGone(err) { // the page returns if its subject does
			name, title, data, err = errorPage.name, errorTitle(err), withoutCode(err), nil
		}
		if err == nil {
			err = templates()[name].ExecuteTemplate(body, "content", &view{Title: title, Live: true, Now: r.now(), Data: data, denied: slices.Clip(r.denied), may: r.may})
		}
		if err != nil {
			event, body = "trouble", bytes.NewBufferString(withoutCode(err))
		}
		if sum := sha256.Sum256(body.Bytes()); sum != last || time.Since(lastSent) > keepaliveEvery {
			last, lastSent = sum, time.Now()
			_ = out.SetWriteDeadline(lastSent.Add(liveEvery + keepaliveEvery)) // the stream outlives the server's write timeout
			content := prepareForms(body.String(), c.epoch+".", nil)           // the page's script adds its secret
			if writeEvent(w, event, title, content) != nil || out.Flush() != nil {
				return
			}
		}
		if err != nil {
			return // the browser reconnects
		}
		tick.Reset(updateInterval(time.Since(began)))
		if r.search != nil && r.search.filters() && r.search.hasMore() && r.Context().Err() == nil {
			continue // partial results are shown; continue the search without delay
		}
		select {
		case <-r.Context().Done():
			return
		case <-tick.C:
		}
	}
}

// isGone reports whether a page's key or group does not exist, or its user has no access.
func isGone(err error) bool {
	refused, ok := errors.AsType[*loopback.Refused](err)
	return (ok && refused.Status == http.StatusNotFound) || isNoPerm(err) || strings.HasPrefix(redisconn.ReplyOf(err), "WRONGTYPE ")
}

// errorTitle returns the heading of the page that shows an error.
func errorTitle(err error) string {
	switch {
	case isNoPerm(err):
		return "No permission"
	case isGone(err):
		return "Not found"
	}
	return "Request failed"
}

// writeEvent writes one server-sent event. Its first data line is the page's title.
func writeEvent(w http.ResponseWriter, name, title, body string) error {
	var b strings.Builder
	fmt.Fprintf(&b, "event: %s\ndata: %s\n", name, strings.Join(strings.Fields(title), " "))
	for line := range strings.SplitSeq(body, "\n") {
		b.WriteString("data: " + strings.ReplaceAll(line, "\r", " ") + "\n")
	}
	b.WriteString("\n")
	_, err := w.Write([]byte(b.String()))
	return err
}
