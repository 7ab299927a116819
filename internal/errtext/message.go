package errtext

import (
	"regexp"
	"strings"
)

const (
	stderrHeading = "\nStandard error:\n"
	traceback     = "Traceback"
)

var (
	// afterMessage matches the first line that follows a message: a frame or a cause.
	afterMessage = regexp.MustCompile(`\n([ \t]+(at|File) \S|Caused by: |goroutine \d+ \[)`)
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

// OfProgram returns the error for a program's standard error. Programs end with their message, whereas
// an error begins with it.
func OfProgram(stderr string) string {
	if !strings.Contains(stderr, "\n") {
		return stderr
	}
	const maxMessage = 1000
	message := programMessage(stderr)
	return Prefixed(strings.ToValidUTF8(message[:min(len(message), maxMessage)], ""), stderr)
}

// Prefixed returns an error with a message, and a program's standard error, which may be empty.
func Prefixed(message, stderr string) string {
	if stderr == "" {
		return message
	}
	return message + stderrHeading + stderr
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
