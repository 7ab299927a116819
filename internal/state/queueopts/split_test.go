package queueopts_test

import (
	"fmt"
	"strings"
	"testing"

	"github.com/millrace-io/millrace/internal/state/queueopts"
)

func TestSplitKnowsTheValuesOfEachOption(t *testing.T) {
	for settings, want := range map[string]string{
		"MAXLEN 0 ACKED REFUSE 5 PERSHARD":     "[[MAXLEN 0] [ACKED] [REFUSE 5] [PERSHARD]]",
		"ORDERBY RATE FILTER a b FILTER c d":   "[[ORDERBY RATE] [FILTER a b] [FILTER c d]]",
		"OFANEWERNODE 1 EXCLUSIVE KEYRATE 1 2": "[[OFANEWERNODE 1] [EXCLUSIVE] [KEYRATE 1 2]]",
		"BACKOFF 1":                            "[[BACKOFF 1]]",
	} {
		if got := fmt.Sprint(queueopts.Split(strings.Fields(settings))); got != want {
			t.Errorf("%s: %s, want %s", settings, got, want)
		}
	}
}
