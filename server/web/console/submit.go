package console

import (
	"cmp"
	"context"
	"crypto/rand"
	"crypto/sha256"
	"fmt"
	"net/http"
	"strings"
	"time"
)

// The fields that the console adds to forms. They all begin with an underscore.
const (
	// tokenField identifies the page that a form was on: the console's epoch, a dot, and a secret.
	tokenField = "_once"
	// applyField replaces tokenField in a form with a preview. Such a form is a GET form, which
	// keeps its input in the page's URL, and has a button with formmethod="post".
	applyField = "_apply"
	// formField identifies a form among those of its page.
	formField = "_form"
	// backField holds the URL of the page with the form, while the user confirms the action.
	backField = "_back"
)

// newToken returns the token for the forms of a page.
func (c *Console) newToken() string { return c.epoch + "." + rand.Text() }

// tokenOf returns the parts of a form's token. They are empty if a program sent the form.
func tokenOf(r *http.Request) (epoch, secret string) {
	epoch, secret, _ = strings.Cut(cmp.Or(r.PostFormValue(tokenField), r.PostFormValue(applyField)), ".")
	return epoch, secret
}

// keyOf is the same for requests that send the same input from the same page.
func keyOf(r *http.Request) digest {
	return sha256.Sum256([]byte(r.URL.RequestURI() + "\n" + r.PostForm.Encode()))
}

// credentials identifies the credentials of a request, whether or not they are still valid.
func (c *Console) credentials(r *http.Request) digest {
	if login := c.logins.of(r); login != nil {
		return sha256.Sum256(fmt.Appendf(nil, "%q %q", login.User, login.Password))
	}
	return digest{}
}

// submit returns the handler for a form that changes something. It calls handle once, and sends the
// same response to every repetition, such as a second click or a reload. handle owns the request's
// connection.
//
// A form that the page's script sends is not recorded: its response is a stream, which the user can
// stop, and no browser repeats it.
func (c *Console) submit(handle func(http.ResponseWriter, *request)) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		req := c.form(w, r)
		if req == nil {
			return
		}
		_ = http.NewResponseController(w).SetWriteDeadline(time.Now().Add(runTimeout + pageTimeout)) // an action may take long
		epoch, secret := tokenOf(r)
		switch {
		case wantsText(r), secret == "":
			handle(w, req)
		case epoch != c.epoch:
			_ = req.conn.Close() // nothing was sent
			c.refuse(w, r, "Not submitted: the node has restarted since this page was loaded, or another node has served the page. Check whether the change is still needed, and submit it again.")
		default:
			c.runOnce(w, req, handle)
		}
	})
}

func (c *Console) runOnce(w http.ResponseWriter, req *request, handle func(http.ResponseWriter, *request)) {
	r, user := req.Request, c.logins.user(req.Request)
	s, isNew := c.submissions.begin(keyOf(r), user, c.credentials(r))
	if isNew {
		c.record(s, req, handle).send(w)
		return
	}
	_ = req.conn.Close() // nothing was sent
	if s.user != user || !c.repeat(w, r, s) {
		setNotice(w, r, "This form was already submitted, and did not run again.")
		http.Redirect(w, r, returnURL(r), http.StatusSeeOther)
	}
}

// record runs a submission to its end. A second click aborts the browser's first request, which
// must not stop the action.
func (c *Console) record(s *submission, req *request, handle func(http.ResponseWriter, *request)) *response {
	result := newResponse()
	defer c.submissions.finish(s, result)
	ctx, cancel := context.WithTimeout(context.WithoutCancel(req.Context()), runTimeout)
	defer cancel()
	req.Request = req.WithContext(ctx)
	handle(result, req)
	return result
}

// repeat waits for the response to a submission, and sends it. It returns false if there is none.
func (c *Console) repeat(w http.ResponseWriter, r *http.Request, s *submission) bool {
	select {
	case <-s.done:
	case <-r.Context().Done():
	}
	result := c.submissions.resultOf(s)
	if result != nil {
		result.send(w)
	}
	return result != nil
}

// form opens the request's connection, which checks the login, and then parses the form. If either
// step fails, it responds and returns nil.
func (c *Console) form(w http.ResponseWriter, r *http.Request) *request {
	req, err := c.dial(r)
	switch {
	case needsLogin(err) && !wantsText(r):
		c.logInFirst(w, r)
	case err != nil:
		c.fail(w, r, err)
	case c.readForm(w, r, maxForm):
		return req
	default:
		_ = req.conn.Close() // nothing was sent
	}
	return nil
}

// logInFirst responds to a form without a valid login. The login page carries the input, so the
// node stores nothing for an unauthenticated client.
func (c *Console) logInFirst(w http.ResponseWriter, r *http.Request) {
	r.Body = http.MaxBytesReader(w, r.Body, maxDraft)
	complete := r.ParseForm() == nil
	s := c.submissions.find(keyOf(r))
	if s != nil && s.login == c.credentials(r) && c.repeat(w, r, s) {
		return // the form itself may have changed the password, and its response has the new one
	}
	login := loginForm{To: formURL(r)}
	switch {
	case s != nil:
	case complete:
		login.Draft = packDraft(r.PostForm)
	default:
		login.Wrong = "Your login ended, so the form was not submitted. Its input is too large to keep: copy it from the previous page."
	}
	c.render(w, r, http.StatusUnauthorized, loginPage, &view{Title: "Log in", Data: login})
}

// refuse returns to the page with the form, which shows a message and the user's input.
func (c *Console) refuse(w http.ResponseWriter, r *http.Request, message string) {
	c.saveDraft(w, r, c.logins.user(r), r.PostForm)
	setNotice(w, r, message)
	http.Redirect(w, r, formURL(r), http.StatusSeeOther)
}
