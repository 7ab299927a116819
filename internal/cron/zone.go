package cron

import (
	"fmt"
	"strings"
	"sync"
	"time"
	_ "time/tzdata" // the container image has no zone files
)

// zones caches the loaded zones by name, because each load reads a file.
var zones sync.Map

func loadZone(name string) (*time.Location, error) {
	if zone, ok := zones.Load(name); ok {
		return zone.(*time.Location), nil
	}
	if name == "" || isPortable(name) {
		if zone, err := time.LoadLocation(name); err == nil {
			zones.Store(strings.Clone(name), zone)
			return zone, nil
		}
	}
	return nil, fmt.Errorf("unknown time zone %.80q: use an IANA name such as Europe/Berlin, or UTC", name)
}

// isPortable reports whether a name has the form of an IANA name. Other names that the standard
// library accepts, such as Local, localtime and posix/CET, depend on the machine.
func isPortable(name string) bool {
	for part := range strings.SplitSeq(name, "/") {
		if part == "" || part[0] < 'A' || part[0] > 'Z' {
			return false
		}
	}
	return name != "Local"
}
