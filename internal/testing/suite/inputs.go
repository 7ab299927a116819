package suite

import (
	"fmt"
	"os"
	"os/exec"
	"strings"
)

// go test reuses a package's result until its binary changes, or a variable or a file of the module
// that its tests have read. It does not see what a child process reads. The functions below declare
// such inputs. They have no effect before m.Run.

// Uncached makes every run of the gate repeat the tests of the calling package, as -count=1 does.
// It is for inputs that cannot be listed, such as those of Node.js or Python.
func Uncached() {
	_ = os.Getenv("TEST_RUN") // .ci/run gives it a new value each time
}

// trackTools makes the gate repeat the tests of the calling package after a program in PATH changes.
func trackTools() {
	_ = os.Getenv("TEST_TOOLS") // .ci/run sets it to a checksum
}

// TrackSources makes go test repeat the tests of the calling package after one of the Sources of
// some Go packages changes.
func TrackSources(packages ...string) error {
	paths, err := Sources(packages...)
	if err != nil {
		return err
	}
	return Track(paths...)
}

// Track makes go test repeat the tests of the calling package after a file or directory of the
// module changes. A directory changes when it gains a file.
func Track(paths ...string) error {
	for _, path := range paths {
		if _, err := os.Stat(path); err != nil {
			return err
		}
	}
	return nil
}

// Sources returns go.mod, and the module's directories and files that some Go packages are built from.
func Sources(packages ...string) ([]string, error) {
	const files = `{{if and .Module .Module.Main}}{{$dir := .Dir}}{{println .Module.GoMod}}{{println $dir}}` +
		`{{range .GoFiles}}{{$dir}}/{{println .}}{{end}}{{range .EmbedFiles}}{{$dir}}/{{println .}}{{end}}{{end}}`
	list := exec.Command("go", append([]string{"list", "-deps", "-f", files}, packages...)...)
	list.Stderr = os.Stderr
	out, err := list.Output()
	if err != nil {
		return nil, fmt.Errorf("list the sources of %s: %w", packages, err)
	}
	return strings.FieldsFunc(string(out), func(r rune) bool { return r == '\n' }), nil
}
