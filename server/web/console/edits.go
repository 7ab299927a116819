package console

import "net/url"

// shownField is the hidden field in which a settings form holds the values that it began with. A
// field that still has its value there was not edited.
const shownField = "was"

// edits is a settings form: the user's edits on top of the current values, so that it never undoes
// what someone else has changed in another field.
type edits struct {
	url.Values // the form's fields
	current    url.Values
}

// editsOf applies a submitted form to the current values.
func editsOf(current, form url.Values) edits {
	e := edits{url.Values{}, current}
	shown, _ := url.ParseQuery(form.Get(shownField)) // without it, the form replaces all values
	for _, fields := range []url.Values{current, form} {
		for name := range fields {
			if form.Has(shownField) && form.Get(name) == shown.Get(name) {
				e.Set(name, current.Get(name))
			} else {
				e.Set(name, form.Get(name))
			}
		}
	}
	return e
}

// Was returns the value of shownField.
func (e edits) Was() string { return e.current.Encode() }

// changes reports whether the form changes a field.
func (e edits) changes(name string) bool { return e.Get(name) != e.current.Get(name) }
