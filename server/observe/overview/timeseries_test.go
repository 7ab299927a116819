package overview_test

import (
	"encoding/json"
	"reflect"
	"testing"

	"github.com/millrace-io/millrace/internal/stats"
	"github.com/millrace-io/millrace/server/observe/overview"
)

func TestTimeSeriesInJSON(t *testing.T) {
	c := overview.TimeSeries{{}, {Low: 0, Mean: 0.016666, High: 12345.6, Known: true}, {Low: 1e-6, Mean: 3, High: 5e17, Known: true}}
	b, err := json.Marshal(c)
	if want := `[null,[0,0.01667,12350],[1e-06,3,500000000000000000]]`; err != nil || string(b) != want {
		t.Errorf("%s, %v, want %s", b, err, want)
	}
	var back overview.TimeSeries
	if err := json.Unmarshal(b, &back); err != nil || len(back) != 3 || back[0].Known || back[1].High != 12350 {
		t.Errorf("%+v, %v", back, err)
	}
}

func TestTimeSeriesIsFilledWhereItIsUnknown(t *testing.T) {
	step := func(f float64) stats.Step { return stats.Step{Low: f, Mean: f, High: f, Known: true} }
	c := overview.TimeSeries{step(1), {}, {}}
	c.Fill(overview.TimeSeries{step(2), step(2)})
	if want := (overview.TimeSeries{step(1), step(2), {}}); !reflect.DeepEqual(c, want) || c.IsWhole() {
		t.Errorf("%+v", c)
	}
}
