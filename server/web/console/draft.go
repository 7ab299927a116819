package console

import (
	"crypto/rand"
	"crypto/sha256"
	"encoding/base64"
	"io"
	"net/http"
	"net/url"
	"time"
)

// A draft is the input of a form that has not run. The next page that the browser loads shows it in
// that form. It is stored among its user's submissions, under a secret that is in a cookie.

const (
	draftCookie = "millrace-draft"
	// maxDraft is the maximum size in bytes of a form that is carried through a login.
	maxDraft = 64 << 10
)

func (c *Console) saveDraft(w http.ResponseWriter, r *http.Request, user string, input url.Values) {
	if !input.Has(formField) {
		return
	}
	secret, stored := rand.Text(), newResponse()
	_, _ = io.WriteString(stored, input.Encode()) // cannot fail
	s, _ := c.submissions.begin(draftKey(secret), user, digest{})
	c.submissions.finish(s, stored)
	setDraftCookie(w, r, secret, int(resultTTL/time.Second))
}

// draft returns the browser's draft, or nil.
func (c *Console) draft(r *http.Request) url.Values {
	cookie, err := r.Cookie(cookieOf(draftCookie, r))
	if err != nil {
		return nil
	}
	s := c.submissions.find(draftKey(cookie.Value))
	if s == nil || s.user != c.logins.user(r) {
		return nil
	}
	stored := c.submissions.resultOf(s)
	if stored == nil {
		return nil
	}
	input, _ := url.ParseQuery(stored.body.String()) // encoded by saveDraft
	return input
}

// dropDraft makes the browser forget its draft.
func dropDraft(w http.ResponseWriter, r *http.Request) {
	if _, err := r.Cookie(cookieOf(draftCookie, r)); err == nil {
		setDraftCookie(w, r, "", -1)
	}
}

func draftKey(secret string) digest { return sha256.Sum256([]byte("draft " + secret)) }

func setDraftCookie(w http.ResponseWriter, r *http.Request, secret string, seconds int) {
	http.SetCookie(w, &http.Cookie{
		Name: cookieOf(draftCookie, r), Value: secret, Path: "/", MaxAge: seconds, HttpOnly: true, SameSite: http.SameSiteStrictMode,
	})
}

// packDraft encodes a draft as one field of the login form.
func packDraft(input url.Values) string {
	return base64.RawURLEncoding.EncodeToString([]byte(input.Encode()))
}

// unpackDraft reverses packDraft. Damaged text yields the fields that precede the damage.
func unpackDraft(text string) url.Values {
	query, _ := base64.RawURLEncoding.DecodeString(text)
	input, _ := url.ParseQuery(string(query))
	return input
}
