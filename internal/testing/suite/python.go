package suite

import (
	"os/exec"
	"sync"
	"testing"
)

// Python returns an interpreter that has redis-py: the one that clients/install has installed, or else
// the system's. Without either, it calls Missing.
func Python(t testing.TB) string {
	t.Helper()
	Uncached()
	python, err := findPython()
	if err != nil {
		Missing(t, "needs Python with redis-py, which clients/install installs")
	}
	return python
}

var findPython = sync.OnceValues(func() (string, error) {
	if python, err := exec.LookPath(CacheDir() + "/python-tools/bin/python"); err == nil {
		return python, nil
	}
	return "python3", exec.Command("python3", "-c", "import redis.asyncio").Run()
})
