package errtext

import (
	"regexp"
	"strings"
	"unicode/utf8"
)

const (
	stderrHeading = "\nStandard error:\n"
	traceback     = "Traceback"
	// maxStderr is how many bytes of the end of standard error an error includes.
	maxStderr = 2000
)

var (
	// afterMessage matches the first line that follows a message: a frame or a cause.
	afterMessage = regexp.MustCompile(`\n([ \t]+(at|File) \S|Caused by: |Stack of cause |goroutine \d+ \[)`)
	// traceLine matches a text whose first line can be within a stack trace.
	traceLine = regexp.MustCompile(`^(\s|goroutine \d+ \[)`)
	// pythonFrames matches up to the end of the last frame of a traceback, which precedes its message.
	pythonFrames = regexp.MustCompile(`(?s)^.*\n[ \t]+File [^\n]*(\n[ \t][^\n]*)*`)
)

// Message returns the message of an error in one line, without its trace and causes.
func Message(text string) string {
	message, _, _ := strings.Cut(text, stderrHeading)
	switch end := afterMessage.FindStringIndex(message); {
	case end == nil:
	case strings.Contains("\n"+message[:end[0]], "\n"+traceback):
		message = message[len(pythonFrames.FindString(message)):]
	default:
		message = message[:end[0]]
	}
	if strings.TrimSpace(message) == "" {
		message = text
	}
	return strings.Join(strings.Fields(message), " ")
}

// WithCauses is like Message, and appends the message of each cause.
func WithCauses(text string) string {
	messages := strings.Split(text, "\nCaused by: ")
	for i, part := range messages {
		messages[i] = Message(part)
	}
	return strings.Join(messages, "; caused by: ")
}

// OfProgram returns the error for a program's standard error. Programs end with their message, whereas
// an error begins with it.
func OfProgram(stderr string) string {
	if !strings.Contains(stderr, "\n") {
		return stderr[endOffset(stderr):]
	}
	const maxMessage = 1000
	message := programMessage(stderr[traceStart(stderr, endOffset(stderr)):])
	return Prefixed(strings.ToValidUTF8(message[:min(len(message), maxMessage)], ""), stderr)
}

// Prefixed returns an error with a message, and the end of a program's standard error, which may be empty.
func Prefixed(message, stderr string) string {
	if stderr == "" {
		return message
	}
	return message + stderrHeading + stderr[endOffset(stderr):]
}

// endOffset returns where the part of standard error begins that an error includes.
func endOffset(stderr string) int {
	i := max(len(stderr)-maxStderr, 0)
	for i < len(stderr) && !utf8.RuneStart(stderr[i]) {
		i++
	}
	return i
}

// traceStart moves an offset back to the start of its line and, within a stack trace, to the message above it.
func traceStart(stderr string, offset int) int {
	lineStart := func(i int) int { return strings.LastIndexByte(stderr[:i], '\n') + 1 }
	start := lineStart(offset)
	for start > 0 && (traceLine.MatchString(stderr[start:]) || traceLine.MatchString(stderr[lineStart(start-1):])) {
		start = lineStart(start - 1)
	}
	return start
}

func programMessage(stderr string) string {
	if strings.Contains(stderr, "\n  File \"") { // the start of a long traceback may be cut off
		return Message(traceback + "\n" + stderr)
	}
	if end := afterMessage.FindStringIndex(stderr); end != nil {
		stderr = strings.TrimSpace(stderr[:end[0]])
	}
	lines := strings.Split(stderr, "\n")
	last := lines[len(lines)-1]
	if strings.IndexAny(last, " \t<]})") == 0 { // the end of a document, such as the body of a response
		last = stderr
	}
	return strings.Join(strings.Fields(last), " ")
}
