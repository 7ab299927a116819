package config

import (
	"errors"
	"strings"
	"time"
)

// GroupLags specifies how long an entry may wait before its consumer group counts as late: a default for all groups, followed by
// overrides by group name, as in "60s analytics=24h".
type GroupLags string

var errGroupLags = errors.New("must be a default duration, optionally followed by group=duration pairs, such as 60s analytics=24h")

// Of returns a function that looks up the allowed lag of a group.
func (l GroupLags) Of() func(group string) time.Duration {
	all, named, _ := l.read() // validated by isGroupLags
	return func(group string) time.Duration {
		if lag, ok := named[group]; ok {
			return lag
		}
		return all
	}
}

func isGroupLags(text string) error {
	_, _, err := GroupLags(text).read()
	return err
}

func portableGroupLags(text string) string {
	words := strings.Fields(text)
	for i, word := range words {
		start := strings.LastIndexByte(word, '=') + 1
		if !portableQuantity.MatchString(word[start:]) {
			lag, _ := parseMillis(word[start:]) // validated by isGroupLags
			words[i] = word[:start] + formatMillis(lag.Milliseconds())
			text = strings.Join(words, " ")
		}
	}
	return text
}

func (l GroupLags) read() (all time.Duration, named map[string]time.Duration, err error) {
	words := strings.Fields(string(l))
	if len(words) == 0 {
		return 0, nil, errGroupLags
	}
	all, err = parseMillis(words[0])
	named = make(map[string]time.Duration)
	for _, word := range words[1:] {
		end := strings.LastIndexByte(word, '=') // the name may also contain '='
		lag, wrong := parseMillis(word[end+1:])
		if end < 0 || wrong != nil {
			err = errGroupLags
			break
		}
		named[word[:end]] = lag
	}
	if err != nil {
		return 0, nil, errGroupLags
	}
	return all, named, nil
}
