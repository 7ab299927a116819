package main

import (
	"crypto/rand"
	_ "embed"
	"html/template"
	"log"
	"net/http"
	"net/url"
	"strings"
	"time"

	"github.com/golang-jwt/jwt/v5"
)

//go:embed page.html
var pageText string

var page = template.Must(template.New("page").Parse(pageText))

// site is the web application. No word of an answer passes through it on the way to the browser.
type site struct {
	key       []byte // the server's http-token-key
	publicAPI string
	writer    writer
}

func (s *site) handler() http.Handler {
	mux := http.NewServeMux()
	mux.HandleFunc("GET /{$}", func(w http.ResponseWriter, _ *http.Request) { render(w, "") })
	mux.HandleFunc("POST /answers", s.ask)
	mux.HandleFunc("GET /answers/{id}", s.show)
	return http.NewCrossOriginProtection().Handler(mux)
}

// ask starts an answer, which continues whether or not a browser is following it.
func (s *site) ask(w http.ResponseWriter, r *http.Request) {
	id := rand.Text()
	stream, words := streamOf(w, r, id), answerTo(r.FormValue("question"))
	go func() {
		if err := s.writer.write(stream, words); err != nil {
			log.Printf("write answer %s: %v", id, err)
		}
	}()
	http.Redirect(w, r, "/answers/"+id, http.StatusSeeOther)
}

// show serves a page with a token for one stream of this user.
func (s *site) show(w http.ResponseWriter, r *http.Request) {
	stream := streamOf(w, r, r.PathValue("id"))
	token, err := jwt.NewWithClaims(jwt.SigningMethodHS256, jwt.MapClaims{
		"streams": []string{stream},
		"exp":     time.Now().Add(15 * time.Minute).Unix(),
	}).SignedString(s.key)
	if err != nil {
		http.Error(w, err.Error(), http.StatusInternalServerError)
		return
	}
	render(w, s.publicAPI+"/v1/streams/"+url.PathEscape(stream)+"/follow?end_field=done&token="+token)
}

// streamOf returns the stream of one of the user's answers. A random cookie takes the place of a login.
func streamOf(w http.ResponseWriter, r *http.Request, id string) string {
	user, err := r.Cookie("user")
	if err != nil {
		user = &http.Cookie{Name: "user", Value: rand.Text(), Path: "/", HttpOnly: true, SameSite: http.SameSiteLaxMode}
		http.SetCookie(w, user)
	}
	return "answer:" + user.Value + ":" + id
}

// render writes the page. follow is the URL of the answer's events, or "" if there is no answer.
func render(w http.ResponseWriter, follow string) {
	w.Header().Set("Cache-Control", "no-store") // a reload must get a new token
	_ = page.Execute(w, follow)                 // fails if the browser has disconnected
}

// answerTo takes the place of a language model.
func answerTo(question string) []string {
	return strings.Fields("You asked: " + question + ` I cannot answer that, but I can show how an answer travels.
		Each of these words is an entry in a stream, and your browser follows that stream with a token that permits
		nothing else. Reload this page now, and it catches up. Kill the server and start it again, and the text
		continues where it stopped. Tomorrow the stream deletes itself.`)
}
