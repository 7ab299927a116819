package millrace

import (
	"time"
)

// replyFields is a reply with named values. A missing or null one reads as its zero value.
type replyFields map[any]any

// fieldsOf converts a map of RESP3, or a list of RESP2.
func fieldsOf(reply any) replyFields {
	if fields, is := reply.(map[any]any); is {
		return fields
	}
	fields := replyFields{}
	for list, _ := reply.([]any); len(list) >= 2; list = list[2:] {
		name, _ := list[0].(string)
		fields[name] = list[1]
	}
	return fields
}

func (f replyFields) text(name string) string {
	text, _ := f[name].(string)
	return text
}

func (f replyFields) number(name string) int64 {
	n, _ := f[name].(int64)
	return n
}

func (f replyFields) time(name string) time.Time {
	if ms := f.number(name); ms != 0 {
		return time.UnixMilli(ms)
	}
	return time.Time{}
}

// group returns a group in a reply of XQ.INFO, or nil.
func (f replyFields) group(name string) replyFields {
	groups, _ := f["groups"].([]any)
	for _, g := range groups {
		if fields := fieldsOf(g); fields.text("name") == name {
			return fields
		}
	}
	return nil
}
