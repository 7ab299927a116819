package errcode_test

import (
	"errors"
	"fmt"
	"testing"

	"github.com/redis/go-redis/v9"

	"github.com/millrace-io/millrace/internal/errcode"
	"github.com/millrace-io/millrace/internal/redisconn"
)

func TestRuleDependsOnlyOnTheCodeOfAReply(t *testing.T) {
	for _, row := range []struct {
		err  error
		want errcode.Code
	}{
		{nil, ""},
		{redis.Nil, ""},
		{errors.New("LOADING is not a reply"), ""},
		{redisconn.Error("LOADING"), errcode.Loading},
		{redisconn.Error("BUSY Redis is busy"), errcode.Busy},
		{redisconn.Error("BUSYGROUP it exists"), ""},
		{redisconn.Error("ERR max number of clients reached"), errcode.MaxClients},
		{redisconn.Error("NOGROUP No such key 'ERR max number of clients'"), ""},
		{fmt.Errorf("add: %w", redisconn.Error("UNCERTAIN partly (CLUSTERDOWN no leader)")), errcode.Uncertain},
	} {
		got := errcode.RuleOf(row.err)
		if got.Code != row.want || (got.Retry == errcode.Never) != (row.want == "") {
			t.Errorf("%v: got %+v, want %q", row.err, got, row.want)
		}
	}
}
