package clip

import "unicode/utf8"

// Text returns the start of text, of at most limit bytes. Binary data loses up to three more bytes.
// The result is part of the replicated state, so it must never change.
func Text[T ~string | ~[]byte](text T, limit int) T {
	if len(text) <= limit {
		return text
	}
	for end := limit; end >= 0 && end > limit-utf8.UTFMax; end-- {
		if utf8.RuneStart(text[end]) {
			return text[:end]
		}
	}
	return text[:limit]
}
