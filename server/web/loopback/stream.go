package loopback

import "net/http"

// StreamHeader sets the headers of a streaming response. They disable buffering in proxies; nginx would otherwise wait for 4 KB.
func StreamHeader(h http.Header, contentType string) {
	h.Set("Content-Type", contentType)
	h.Set("X-Content-Type-Options", "nosniff")
	h.Set("Cache-Control", "no-store")
	h.Set("X-Accel-Buffering", "no")
}
