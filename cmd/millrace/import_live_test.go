package main

import "testing"

func TestNodeIsNotToldThePasswordOfTheRedis(t *testing.T) {
	for address, want := range map[string][2]string{
		"redis://ann:sesame@old:6379":       {"old", "redis://ann@old:6379"},
		"rediss://:sesame@old:7000/":        {"old:7000", "rediss://old:7000"},
		"redis://old?password=sesame":       {"old", "redis://old"},
		"unix://ann:sesame@/run/redis.sock": {"/run/redis.sock", "unix://ann@/run/redis.sock"},
	} {
		if name, from := shownAddress(address); [2]string{name, from} != want {
			t.Errorf("%s is shown as %s at %s", address, name, from)
		}
	}
}
