package inline

// AppendQuoted appends b as a quoted, escaped string, as Redis displays it. Split and
// redis-cli decode it.
func AppendQuoted(out, b []byte) []byte {
	const hex = "0123456789abcdef"
	out = append(out, '"')
	for _, ch := range b {
		switch ch {
		case '\\', '"':
			out = append(out, '\\', ch)
		case '\n':
			out = append(out, '\\', 'n')
		case '\r':
			out = append(out, '\\', 'r')
		case '\t':
			out = append(out, '\\', 't')
		case '\a':
			out = append(out, '\\', 'a')
		case '\b':
			out = append(out, '\\', 'b')
		default:
			if ch < ' ' || ch > '~' {
				out = append(out, '\\', 'x', hex[ch>>4], hex[ch&15])
			} else {
				out = append(out, ch)
			}
		}
	}
	return append(out, '"')
}
