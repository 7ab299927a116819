package console

import (
	"cmp"
	"encoding/base64"
	"errors"
	"fmt"
	"maps"
	"net"
	"net/http"
	"net/url"
	"path"
	"strings"

	"github.com/millrace-io/millrace/internal/clip"
	"github.com/millrace-io/millrace/internal/errcode"
	"github.com/millrace-io/millrace/internal/redisconn"
	"github.com/millrace-io/millrace/server/web/loopback"
)

// action handles a form submission. It returns a sentence for the user that describes what it did, using the verb on the form's
// button.
type action func(r *request) (message string, err error)

// outcome is returned as an error by an action that responds with its own page instead of redirecting to the page with the button.
type outcome struct {
	message string // for the log
	page    *page
	title   string
	data    any
	back    string // URL that the browser loads after 10 seconds, or "" to stay
}

func (o *outcome) Error() string { return o.message }

// actions maps paths to actions.
var actions = map[string]action{
	"/streams/make": makeStream,

	"/stream/add":    withSubject(addEntry),
	"/stream/again":  withSubject(addAgain),
	"/stream/delete": withSubject(deleteEntry),
	"/stream/trim":   withSubject(trimStream),
	"/stream/remove": withSubject(deleteStream),
	"/stream/cancel": withSubject(cancel),
	"/stream/cron":   withSubject(addSchedule),
	"/stream/keep":   withSubject(applyRetention),

	"/letters/back":   withSubject(redrive),
	"/letters/delete": withSubject(deleteDeadLetters),
	"/letters/chosen": handleDeadLetters,

	"/group/make":    withSubject(makeGroup),
	"/group/move":    withSubject(moveGroup),
	"/group/pause":   withSubject(pauseGroup),
	"/group/resume":  withSubject(resumeGroup),
	"/group/skip":    withSubject(skipAll),
	"/group/remove":  withSubject(removeGroup),
	"/group/drop":    withSubject(removeConsumer),
	"/group/give":    withSubject(reassignSilent),
	"/group/release": withSubject(releaseSilent),
	"/group/pending": withSubject(handleChosen),
	"/group/policy":  withSubject(applyPolicy),

	"/job/cancel": withSubject(cancelJobs),
	"/job/retry":  withSubject(retryJobs),

	"/workflow/retry":  withWorkflow(retryWorkflow),
	"/workflow/cancel": withWorkflow(cancelWorkflow),
	"/workflow/forget": withWorkflow(forgetWorkflow),

	"/clients/end":      killClient,
	"/channels/publish": publish,
	"/key/deadline":     withSubject(changeDeadline),
	"/key/delete":       withSubject(deleteKey),

	"/users/change": changeUser,
	"/users/switch": switchUser,
	"/users/delete": deleteUser,
	"/users/logout": logOutOther,

	"/history/mark": addAnnotation,

	"/moving/switch": switchImport,
	"/moving/stop":   stopImport,
	"/moving/forget": forgetImport,

	"/nodes/restart": restartNode,
	"/nodes/backup":  backUpNow,
	"/nodes/add":     addNode,
	"/nodes/remove":  removeNode,
	"/nodes/cancel":  cancelMigration,
	"/nodes/place":   placePartition,
	"/nodes/keep":    keepNode,
	"/nodes/split":   splitPartition,
	"/nodes/merge":   mergePartition,
}

// withSubject wraps act, and passes it the key or consumer group named in the request's URL.
func withSubject(act func(r *request, p subject) (message string, err error)) action {
	return func(r *request) (string, error) {
		p, err := r.subject()
		if err != nil {
			return "", err
		}
		return act(r, p)
	}
}

// maxForm is the maximum size of a form in bytes.
const maxForm = 1 << 20

// act returns a handler that runs an action, and redirects back to the submitting page, which shows the result. A request made by
// JavaScript gets the result as plain text.
func (c *Console) act(run action) http.Handler {
	return c.submit(func(w http.ResponseWriter, req *request) {
		defer req.conn.Close()
		r := req.Request
		if wantsText(r) {
			req.progress = streamText(w)
		}
		message, err := run(req)
		var ask *question
		if errors.As(err, &ask) {
			c.saveDraft(w, r, c.logins.user(r), r.PostForm) // for Go back
			c.render(w, r, http.StatusOK, confirmPage, &view{Title: ask.Text, Data: ask.of(r), may: req.may})
			return
		}
		var own *outcome
		if errors.As(err, &own) {
			message, err = own.message, nil
		}
		if err != nil {
			message = "Failed: " + withoutCode(err)
		} else {
			c.logger.Info("changed in the console", "did", message, "user", c.logins.user(r), "client", r.RemoteAddr)
		}
		switch {
		case wantsText(r):
			req.reportProgress(message)
		case err != nil:
			c.refuse(w, r, message)
		case own != nil:
			if own.back != "" {
				w.Header().Set("Refresh", "10; url="+own.back)
			}
			c.render(w, r, http.StatusOK, own.page, &view{Title: own.title, Data: own.data, may: req.may})
		default:
			dropDraft(w, r)
			setNotice(w, r, message)
			http.Redirect(w, r, returnURL(r), http.StatusSeeOther)
		}
	})
}

// readForm parses the form of a request. On failure, it responds with the error and returns false.
func (c *Console) readForm(w http.ResponseWriter, r *http.Request, limit int64) bool {
	r.Body = http.MaxBytesReader(w, r.Body, limit)
	err := r.ParseForm()
	if err != nil {
		c.fail(w, r, loopback.Refuse(http.StatusBadRequest, "cannot parse the form: "+err.Error()))
	}
	return err == nil
}

// returnURL returns the URL to show after an action: the one in the parameter "to", or else the page that submitted the form.
func returnURL(r *http.Request) string {
	return localURL(cmp.Or(r.FormValue("to"), cameFrom(r)))
}

// formURL returns the URL of the page with the submitted form. For a form with a preview, it includes the input.
func formURL(r *http.Request) string {
	if r.PostForm.Has(backField) {
		return localURL(r.PostFormValue(backField))
	}
	if r.Referer() == "" {
		return returnURL(r)
	}
	from := cameFrom(r)
	if !r.PostForm.Has(applyField) {
		return from
	}
	page, _, _ := strings.Cut(from, "?")
	return page + "?" + without(r.PostForm, applyField).Encode()
}

// without returns a copy of a form that lacks some fields.
func without(form url.Values, names ...string) url.Values {
	rest := maps.Clone(form)
	for _, name := range names {
		rest.Del(name)
	}
	return rest
}

// cameFrom returns the URL of the page that submitted the form, according to the Referer header.
func cameFrom(r *http.Request) string {
	from, err := url.Parse(r.Referer())
	if err != nil || from.Host != r.Host {
		return "/"
	}
	return localURL(from.RequestURI())
}

// localURL returns address if it is a page of this node, and "/" if it might lead elsewhere. Browsers strip tabs and newlines, and
// treat \ as /.
func localURL(address string) string {
	u, err := url.Parse(address)
	if err != nil || u.IsAbs() || u.Host != "" || u.Path != path.Clean(u.Path) || !path.IsAbs(u.Path) || strings.ContainsRune(address, '\\') {
		return "/"
	}
	return address
}

const noticeCookie = "said"

// cookieOf returns the name of a cookie for this node. The name includes the port, because browsers share cookies across all ports of
// a host, which may run several nodes.
func cookieOf(name string, r *http.Request) string {
	if _, port, err := net.SplitHostPort(r.Host); err == nil {
		return name + "-" + port
	}
	return name
}

// setNotice stores a flash message for the next page that the browser loads.
func setNotice(w http.ResponseWriter, r *http.Request, text string) {
	const maxLen = 2000 // cookies are limited to 4 KB
	if len(text) > maxLen {
		text = clip.Text(text, maxLen) + " ..."
	}
	http.SetCookie(w, &http.Cookie{
		Name: cookieOf(noticeCookie, r), Value: base64.RawURLEncoding.EncodeToString([]byte(text)), Path: "/", MaxAge: 60, HttpOnly: true, SameSite: http.SameSiteStrictMode,
	})
}

func popNotice(w http.ResponseWriter, r *http.Request) string {
	cookie, err := r.Cookie(cookieOf(noticeCookie, r))
	if err != nil {
		return ""
	}
	http.SetCookie(w, &http.Cookie{Name: cookieOf(noticeCookie, r), Path: "/", MaxAge: -1, HttpOnly: true, SameSite: http.SameSiteStrictMode})
	text, err := base64.RawURLEncoding.DecodeString(cookie.Value)
	if err != nil {
		return ""
	}
	return string(text)
}

// leaderless is shown to users instead of the reply that reports a lost quorum.
const leaderless = "The partition that holds these keys has no leader, so they cannot be read or written. A quorum (a majority of the nodes) must be up."

// withoutCode formats an error for users, without the ERR or NOPERM prefix of an error reply.
func withoutCode(err error) string {
	reply := redisconn.ReplyOf(err)
	switch {
	case reply == "":
		return err.Error()
	case errcode.Is(err, errcode.NoLeader):
		return leaderless
	case errcode.Is(err, errcode.ClusterDown):
		return strings.TrimPrefix(reply, "CLUSTERDOWN ")
	}
	return strings.TrimPrefix(strings.TrimPrefix(reply, "ERR "), "NOPERM ")
}

// partly returns the result of an action that has several steps. If it failed after affecting
// some entries, the error includes what was done.
func partly(affected int, done string, err error) (string, error) {
	if err != nil && affected > 0 {
		return "", fmt.Errorf("%s. Before that: %s", strings.TrimSuffix(withoutCode(err), "."), done)
	}
	return done, err
}
