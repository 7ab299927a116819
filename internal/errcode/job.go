package errcode

import "strings"

// IsFromWorker reports whether the error of a job, as XQ.JOB returns it, shows that its worker has reported the failure.
func IsFromWorker(text string) bool {
	return text != "" && !strings.HasPrefix(text, "timed out: not acknowledged") && !strings.HasPrefix(text, "abandoned:")
}
