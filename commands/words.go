package commands

import "strings"

// EqualFold compares a word of a command with a lower-case word, and ignores the case of
// ASCII letters.
func EqualFold(word []byte, lower string) bool {
	if len(word) != len(lower) {
		return false
	}
	for i, ch := range word {
		if 'A' <= ch && ch <= 'Z' {
			ch += 'a' - 'A'
		}
		if ch != lower[i] {
			return false
		}
	}
	return true
}

// FindWord returns the index of the first argument from start on that equals the word, in
// any case of letters, or -1.
func FindWord(args [][]byte, start int, word string) int {
	word = strings.ToLower(word)
	for i := start; i < len(args); i++ {
		if EqualFold(args[i], word) {
			return i
		}
	}
	return -1
}
