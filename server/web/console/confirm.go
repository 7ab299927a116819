package console

import "net/http"

// question is the error that an irreversible or costly action returns until the user has confirmed it. The confirmation page resubmits
// the same form with the confirmation added.
type question struct {
	Text     string // describes what will happen, and to how many entries or keys
	Button   string
	Note     string // the consequences
	Commands string // what runs after the confirmation, one per line; may be empty
}

func (q *question) Error() string { return q.Text }

var confirmPage = &page{name: "ask"}

const yes = "yes"

// confirm returns nil if the user has confirmed the action, and a *question otherwise.
func (r *request) confirm(text, button string) error {
	return (&question{Text: text, Button: button, Note: "This cannot be undone."}).ask(r)
}

// ask returns nil if the user has confirmed the action, and q otherwise.
func (q *question) ask(r *request) error {
	if r.PostFormValue(yes) != "" {
		return nil
	}
	return q
}

// confirmation is the data of the confirmation page.
type confirmation struct {
	*question
	Action string
	To     string // the page to show after the action
	Leave  string // the page that submitted the form
	Form   map[string][]string
}

func (q *question) of(r *http.Request) confirmation {
	form := without(r.PostForm, "to", tokenField, applyField, backField)
	return confirmation{q, r.URL.RequestURI(), returnURL(r), formURL(r), form}
}
