package filter

import (
	"bytes"
	"errors"
	"slices"
	"strings"
)

// pattern is a sequence of literals, which include their dots. One arbitrary word lies between two literals.
type pattern struct {
	literals []string
	open     bool // anything may follow the last literal
}

func parsePattern(text string) (p pattern, err error) {
	var literal []byte
	startsWord := true
	for i := 0; i < len(text); i++ {
		b, last := text[i], i == len(text)-1
		isWord := startsWord && (last || text[i+1] == '.')
		switch {
		case b == '\\' && last:
			return p, errors.New("ends with a backslash")
		case b == '\\':
			i++
			literal = append(literal, text[i])
		case b == '*' && isWord:
			p.literals = append(p.literals, string(literal))
			literal = literal[:0]
		case b == '>' && isWord && !last:
			return p, errors.New("has > before its last word")
		case b == '>' && isWord:
			p.open = true
		default:
			literal = append(literal, b)
		}
		startsWord = b == '.'
	}
	p.literals = append(p.literals, string(literal))
	return p, nil
}

// StarAdvice explains a pattern for which HasStarInWord holds.
const StarAdvice = "a * inside a word is no wildcard: it matches only a *"

// HasStarInWord reports whether the pattern has an unescaped * that is no whole word, as in a glob.
func (t Term) HasStarInWord() bool {
	p, _ := parsePattern(strings.NewReplacer(`\\`, "x", `\*`, "x").Replace(t.Pattern))
	return slices.ContainsFunc(p.literals, func(literal string) bool { return strings.Contains(literal, "*") })
}

func (p *pattern) matches(value []byte) bool {
	for i, literal := range p.literals {
		if i > 0 {
			value = value[wordLen(value):]
		}
		if len(value) < len(literal) || string(value[:len(literal)]) != literal {
			return false
		}
		value = value[len(literal):]
	}
	return p.open || len(value) == 0
}

// wordLen returns the length of the first word.
func wordLen(value []byte) int {
	if n := bytes.IndexByte(value, '.'); n >= 0 {
		return n
	}
	return len(value)
}
