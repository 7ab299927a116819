package api

import (
	"slices"
	"testing"

	"google.golang.org/protobuf/proto"

	millracev1 "github.com/millrace-io/millrace/api/millrace/v1"
	"github.com/millrace-io/millrace/internal/state/queueopts"
)

func TestMessagesHaveTheFieldsOfTheSettingsTable(t *testing.T) {
	for m, table := range map[proto.Message]options{&millracev1.QueueSettings{}: queueOptions, &millracev1.Retention{}: retentionOptions} {
		var want []string
		for o, i := range table.Values {
			if o != queueopts.Filter || i == 0 {
				want = append(want, o.Values[i].API)
			}
		}
		slices.Sort(want)
		got := slices.Sorted(slices.Values(namesOf(m.ProtoReflect().Descriptor())))
		if !slices.Equal(got, want) {
			t.Errorf("%T has the fields %s, but the table has %s", m, got, want)
		}
	}
}
