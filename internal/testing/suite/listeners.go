package suite

import "runtime"

// Listeners returns the values of the setting listener that this platform supports, its default first.
func Listeners[Name ~string]() []Name {
	if runtime.GOOS == "linux" {
		return []Name{"epoll", "redcon"}
	}
	return []Name{"redcon"}
}
