package console

import (
	"cmp"
	"fmt"
	"hash/fnv"
	"html"
	"net/url"
	"regexp"
	"slices"
	"strings"
)

// This file edits the forms of a rendered page, so that a template cannot forget a token or a
// draft. It needs no HTML parser: the templates quote attributes with ", and html/template escapes
// <, > and " in all data.

var (
	inputTag = regexp.MustCompile(`<input [^>]*>`)
	textarea = regexp.MustCompile(`(<textarea [^>]*>)[^<]*`)
	selectEl = regexp.MustCompile(`(?s)<select .*?</select>`)
	option   = regexp.MustCompile(`<option[^>]*>[^<]*`)
	value    = regexp.MustCompile(` value="[^"]*"`)
)

// prepareForms adds the token to each form that is sent with POST. It fills the form that draft
// came from, and opens the section that contains it.
func prepareForms(page, token string, draft url.Values) string {
	page = strings.ReplaceAll(page, ` formmethod="post"`, ` formmethod="post" name="`+applyField+`" value="`+token+`"`)
	var b strings.Builder
	filled := "" // the id attribute of the form that was filled
	for {
		start, end := strings.Index(page, "<form "), strings.Index(page, "</form>")
		if start < 0 || end < start {
			break
		}
		b.WriteString(page[:start])
		form := page[start:end]
		page = page[end+len("</form>"):]
		if attribute(form, "method") == "post" {
			id := formID(form)
			if id == draft.Get(formField) {
				filled, form = attribute(form, "id"), "<form data-draft"+strings.TrimPrefix(fill(form, draft), "<form")
				before := openSection(b.String())
				b.Reset()
				b.WriteString(before)
			}
			form += hiddenField(tokenField, token)
			if !strings.Contains(form, `name="`+backField+`"`) { // a confirmation stands in for another form
				form += hiddenField(formField, id)
			}
		}
		b.WriteString(form + "</form>")
	}
	b.WriteString(page)
	if filled == "" {
		return b.String()
	}
	return inputTag.ReplaceAllStringFunc(b.String(), func(tag string) string { // fields outside the form
		if attribute(tag, "form") != filled {
			return tag
		}
		return fillInput(tag, draft)
	})
}

func hiddenField(name, value string) string {
	return `<input type="hidden" name="` + name + `" value="` + value + `">`
}

// attribute returns the value of an attribute in the first tag of markup, or "".
func attribute(markup, name string) string {
	tag, _, _ := strings.Cut(markup, ">")
	_, rest, _ := strings.Cut(tag, " "+name+`="`)
	text, _, _ := strings.Cut(rest, `"`)
	return html.UnescapeString(text)
}

// formID identifies a form by what stays the same while a page changes: its target, its text
// fields, and the hidden ID of its row.
func formID(form string) string {
	h := fnv.New64a()
	fmt.Fprintln(h, attribute(form, "id"), attribute(form, "action"))
	for _, tag := range inputTag.FindAllString(form, -1) {
		switch kind, name := attribute(tag, "type"), attribute(tag, "name"); {
		case kind == "hidden" && name == "id":
			fmt.Fprintln(h, attribute(tag, "value"))
		case kind != "hidden" && kind != "checkbox":
			fmt.Fprintln(h, name)
		}
	}
	return fmt.Sprintf("%x", h.Sum64())
}

// fill sets the visible fields of a form.
func fill(form string, draft url.Values) string {
	form = inputTag.ReplaceAllStringFunc(form, func(tag string) string { return fillInput(tag, draft) })
	form = textarea.ReplaceAllStringFunc(form, func(element string) string {
		tag, _, _ := strings.Cut(element, ">")
		return tag + ">\n" + html.EscapeString(draft.Get(attribute(tag, "name"))) // browsers drop the first newline
	})
	return selectEl.ReplaceAllStringFunc(form, func(list string) string {
		chosen := draft[attribute(list, "name")]
		return option.ReplaceAllStringFunc(list, func(element string) string {
			tag, label, _ := strings.Cut(element, ">")
			text := html.UnescapeString(label)
			if value.MatchString(tag) {
				text = attribute(tag, "value")
			}
			return withFlag(tag, "selected", slices.Contains(chosen, text)) + ">" + label
		})
	})
}

func fillInput(tag string, draft url.Values) string {
	tag, name := strings.TrimSuffix(tag, ">"), attribute(tag, "name")
	switch attribute(tag, "type") {
	case "hidden", "password":
	case "checkbox", "radio":
		tag = withFlag(tag, "checked", slices.Contains(draft[name], cmp.Or(attribute(tag, "value"), "on")))
	default:
		tag = value.ReplaceAllString(tag, "") + ` value="` + html.EscapeString(draft.Get(name)) + `"`
	}
	return tag + ">"
}

// withFlag sets or clears a boolean attribute, which must be the last one of a tag without its >.
func withFlag(tag, flag string, set bool) string {
	tag = strings.TrimSuffix(tag, " "+flag)
	if set {
		return tag + " " + flag
	}
	return tag
}

// openSection opens the details element that markup ends in, if any.
func openSection(markup string) string {
	at := strings.LastIndex(markup, "<details")
	if at < 0 || strings.Contains(markup[at:], "</details>") {
		return markup
	}
	return markup[:at] + "<details open" + markup[at+len("<details"):]
}
