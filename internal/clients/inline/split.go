package inline

// Split unquotes the words of line in place and appends them to words. It behaves like Redis' sdssplitargs, except that NUL is an
// ordinary byte. ok is false if a quote is unterminated, or is closed in the middle of a word.
func Split(words [][]byte, line []byte) (all [][]byte, ok bool) {
	for i := 0; ; {
		for i < len(line) && isSpace(line[i]) {
			i++
		}
		if i == len(line) {
			return words, true
		}
		word, end, ok := unquote(line, i)
		if !ok {
			return words, false
		}
		words = append(words, word)
		i = end
	}
}

// unquote parses the word that starts at i. Unquoting never lengthens a word, so the result overwrites the input.
func unquote(line []byte, i int) (word []byte, end int, ok bool) {
	from, to := i, i
	for i < len(line) {
		switch c := line[i]; c {
		case ' ', '\n', '\r', '\t':
			return line[from:to:to], i, true
		case '"', '\'':
			i, to, ok = unquoteSection(line, i+1, to, c)
			if !ok {
				return nil, i, false
			}
			return line[from:to:to], i, true
		default:
			line[to] = c
			i++
			to++
		}
	}
	return line[from:to:to], i, true
}

// unquoteSection reads up to the closing quote, which must end the word.
func unquoteSection(line []byte, i, to int, quote byte) (int, int, bool) {
	for i < len(line) {
		c := line[i]
		switch {
		case c == quote:
			i++
			return i, to, i == len(line) || isSpace(line[i])
		case c == '\\' && quote == '\'' && i+1 < len(line) && line[i+1] == '\'':
			c = '\''
			i++
		case c == '\\' && quote == '"' && i+3 < len(line) && line[i+1] == 'x' && isHex(line[i+2]) && isHex(line[i+3]):
			c = hexDigit(line[i+2])<<4 | hexDigit(line[i+3])
			i += 3
		case c == '\\' && quote == '"' && i+1 < len(line):
			i++
			c = unescape(line[i])
		}
		line[to] = c
		i++
		to++
	}
	return i, to, false
}

func unescape(c byte) byte {
	switch c {
	case 'n':
		return '\n'
	case 'r':
		return '\r'
	case 't':
		return '\t'
	case 'b':
		return '\b'
	case 'a':
		return '\a'
	}
	return c
}

func isSpace(c byte) bool { return c == ' ' || '\t' <= c && c <= '\r' }

func isHex(c byte) bool {
	return '0' <= c && c <= '9' || 'a' <= c && c <= 'f' || 'A' <= c && c <= 'F'
}

func hexDigit(c byte) byte {
	switch {
	case c <= '9':
		return c - '0'
	case c <= 'F':
		return c - 'A' + 10
	}
	return c - 'a' + 10
}
