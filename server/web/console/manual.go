package console

import (
	"slices"
	"strings"

	"github.com/millrace-io/millrace/internal/redisconn"
)

// manual is the documentation of a command, from COMMAND DOCS.
type manual struct{ Name, Arguments, Summary string }

// manuals parses a COMMAND DOCS reply. Subcommands replace their container command.
func manuals(docs []any) []manual {
	var all []manual
	for i := 0; i+1 < len(docs); i += 2 {
		name, _ := docs[i].(string)
		facts := redisconn.FieldsOf(docs[i+1])
		if subs := facts.Slice("subcommands"); len(subs) > 0 {
			all = append(all, manuals(subs)...)
			continue
		}
		summary := facts.Text("summary")
		all = append(all, manual{strings.ToUpper(strings.ReplaceAll(name, "|", " ")), syntaxOfAll(facts["arguments"], " "), summary})
	}
	slices.SortFunc(all, func(a, b manual) int { return strings.Compare(a.Name, b.Name) })
	return all
}

func syntaxOfAll(arguments any, between string) string {
	all, _ := arguments.([]any)
	texts := make([]string, len(all))
	for i, a := range all {
		texts[i] = syntaxOf(redisconn.FieldsOf(a))
	}
	return strings.Join(texts, between)
}

// syntaxOf formats an argument as in the command reference, such as [COUNT count].
func syntaxOf(argument redisconn.Fields) string {
	flags := argument.Strings("flags")
	optional := slices.Contains(flags, "optional")
	text := argument.Text("display_text")
	switch argument.Text("type") {
	case "pure-token":
		text = ""
	case "block":
		text = syntaxOfAll(argument["arguments"], " ")
	case "oneof":
		text = syntaxOfAll(argument["arguments"], " | ")
		if !optional {
			text = "<" + text + ">"
		}
	}
	if text == "" || argument.Text("token") != "" {
		text = strings.TrimSpace(argument.Text("token") + " " + text)
	}
	if slices.Contains(flags, "multiple") {
		text += " [" + text + " ...]"
	}
	if optional {
		return "[" + text + "]"
	}
	return text
}
