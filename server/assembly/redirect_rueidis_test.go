//go:build gate

package assembly

import (
	"context"
	"errors"
	"fmt"
	"testing"

	"github.com/redis/rueidis"
)

func TestRueidisClusterClientFollowsLeaders(t *testing.T) {
	p := startPair(t)
	c, err := rueidis.NewClient(rueidis.ClientOption{InitAddress: []string{p.a.addr}})
	if err != nil {
		t.Fatal(err)
	}
	defer c.Close()
	if mode := c.Mode(); mode != rueidis.ClientModeCluster {
		t.Fatalf("rueidis takes it for %s", mode)
	}
	clientFollowsLeaders(t, p, rueidisWork{c})
}

type rueidisWork struct{ c rueidis.Client }

func (w rueidisWork) set(ctx context.Context, keys ...string) (err error) {
	half := len(keys) / 2
	for _, k := range keys[:half] {
		err = errors.Join(err, w.c.Do(ctx, w.c.B().Set().Key(k).Value("v").Build()).Error())
	}
	var many []rueidis.Completed
	for _, k := range keys[half:] {
		many = append(many, w.c.B().Set().Key(k).Value("v").Build())
	}
	for _, r := range w.c.DoMulti(ctx, many...) {
		err = errors.Join(err, r.Error())
	}
	return err
}

func (w rueidisWork) stream(ctx context.Context, name string) error {
	b := w.c.B
	err := w.c.Do(ctx, b().XgroupCreate().Key(name).Group("g").Id("0").Mkstream().Build()).Error()
	err = errors.Join(err, w.c.Do(ctx, b().Xadd().Key(name).Id("*").FieldValue().FieldValue("f", "v").Build()).Error())
	if err != nil {
		return err
	}
	got, err := w.c.Do(ctx, b().Xreadgroup().Group("g", "c").Streams().Key(name).Id(">").Build()).AsXRead()
	if err == nil && len(got[name]) != 1 {
		err = fmt.Errorf("%s: read %v", name, got)
	}
	return err
}
