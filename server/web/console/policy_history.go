package console

import (
	"slices"
	"strconv"

	"github.com/millrace-io/millrace/groups"
	"github.com/millrace-io/millrace/internal/display"
)

// withoutZeroHistory removes HISTORY 0 from settings, because a group reports it as no option.
func withoutZeroHistory(settings []display.Text) []display.Text {
	isZero := func(option []display.Text) bool { return slices.Equal(option, []display.Text{"HISTORY", "0"}) }
	return slices.Concat(slices.DeleteFunc(policyOf(settings), isZero)...)
}

// historyResets returns the options that reset what p has and next lacks. XQ.SET would keep them if
// they were only omitted.
func (p policy) historyResets(next policy) (words []display.Text) {
	if !next.has("ACKWAIT") {
		return nil
	}
	if p.has("HISTORY") && !next.has("HISTORY") {
		words = append(words, "HISTORY", "0")
	}
	if p.has("HISTORYBYTES") && !next.has("HISTORYBYTES") {
		words = append(words, "HISTORYBYTES", display.Text(strconv.Itoa(groups.DefaultHistoryBytes)))
	}
	return words
}
