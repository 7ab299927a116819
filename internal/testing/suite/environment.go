package suite

import (
	"os"
	"strings"
)

// DropSettings removes the shell's MILLRACE_ variables, which the nodes of tests would read as settings.
// Call it from TestMain. MILLRACE_BROKEN stays: see package broken.
func DropSettings() {
	for _, variable := range os.Environ() {
		name, _, _ := strings.Cut(variable, "=")
		if strings.HasPrefix(name, "MILLRACE_") && name != "MILLRACE_BROKEN" {
			_ = os.Unsetenv(name) // fails only for an invalid name
		}
	}
}
