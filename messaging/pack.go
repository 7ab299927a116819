package messaging

import (
	"net/url"
	"slices"
	"strings"
)

// HeaderPacked is a header that providers add to the messages that they publish. It contains the headers that their system
// can't carry unchanged. It also shows which messages are not from other programs.
const HeaderPacked = "Millrace-Headers"

// keySeparator precedes the DedupKey, which is the last parameter of HeaderPacked. url.ParseQuery skips a parameter with a
// semicolon, so older versions do not take it for a header.
const keySeparator = ";"

// PackMessage returns the value of HeaderPacked, encoded in ASCII: the DedupKey of a message, and all values of the headers that
// have one for which mustPack returns true.
func PackMessage(m *Message, mustPack func(name, value string) bool) string {
	packed := url.Values{}
	for name := range m.Headers {
		values := m.HeaderValues(name)
		if slices.ContainsFunc(values, func(value string) bool { return mustPack(name, value) }) {
			packed[name] = slices.Clone(values)
		}
	}
	text := packed.Encode()
	if m.DedupKey == "" {
		return text
	}
	if text != "" {
		text += "&"
	}
	return text + keySeparator + url.QueryEscape(m.DedupKey)
}

// UnpackMessage removes HeaderPacked from the headers of a message, and returns the headers and the Origin in it. ours reports
// whether a provider has published the message.
func UnpackMessage(headers map[string][]string) (packed map[string][]string, origin string, ours bool) {
	texts := headers[HeaderPacked]
	delete(headers, HeaderPacked)
	if len(texts) == 0 {
		return nil, "", false
	}
	packed, origin = unpack(texts[len(texts)-1])
	return packed, origin, true
}

// unpack parses the text of PackMessage, which is always valid. url.ParseQuery would return nothing for very many parameters.
func unpack(text string) (packed map[string][]string, origin string) {
	packed = map[string][]string{}
	for parameter := range strings.SplitSeq(text, "&") {
		if key, is := strings.CutPrefix(parameter, keySeparator); is {
			origin, _ = url.QueryUnescape(key)
		} else if name, value, is := strings.Cut(parameter, "="); is {
			name, _ = url.QueryUnescape(name)
			value, _ = url.QueryUnescape(value)
			packed[name] = append(packed[name], value)
		}
	}
	return packed, origin
}

// Pack is PackMessage for a provider that supports neither repeated headers nor DedupKey.
func Pack(headers map[string]string, mustPack func(name, value string) bool) string {
	return PackMessage(&Message{Headers: headers}, mustPack)
}

// Unpack is UnpackMessage for a provider that supports neither repeated headers nor DedupKey.
func Unpack(headers map[string]string) (packed map[string]string, ours bool) {
	text, ours := headers[HeaderPacked]
	delete(headers, HeaderPacked)
	values, _ := unpack(text)
	var m Message
	m.SetHeaders(values)
	return m.Headers, ours
}
