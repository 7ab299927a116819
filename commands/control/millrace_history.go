package control

import (
	"errors"
	"math"
	"slices"

	"github.com/millrace-io/millrace/commands"
	"github.com/millrace-io/millrace/resp/wire"
)

// maxHistorySteps limits the data points per time series. It is more than a screen has columns.
const maxHistorySteps = 2000

var errHistoryTime = errors.New("ERR start and end must be Unix times in ms, or - and +")

var historyArguments = []Argument{
	{Name: "start", Type: "string"},
	{Name: "end", Type: "string"},
	{Name: "steps", Type: "integer"},
}

// MILLRACE HISTORY start end steps: time series of the nodes' metrics.
var millraceHistory = Command{
	Name: "history", Syntax: "MILLRACE HISTORY start end steps", Frequent: true,
	Summary: "Returns time series of node metrics, and events.",
	Since:   "0.3.0", Group: "cluster", Complexity: "O(N) where N is the number of retained per-minute and per-hour samples.",
	Differences: "`start` and `end` are Unix times in ms; - means a year ago, + means now. In the reply, `from` is the start of the " +
		"first step. Each step lasts `every_seconds`, at least 60, so fewer steps may be returned than requested. Each metric lists the " +
		"minimum, mean and maximum per step, or null without samples. `cluster` aggregates all nodes. `marks` lists starts, stops, elections, " +
		"setting changes and MILLRACE MARK events.",
	Arguments: historyArguments,
	Arity:     5, Flags: Admin | NoScript, Categories: CatAdmin | CatSlow | CatDangerous,
	Class: Barrier,
	Serve: func(c *ServeCall) error {
		span, err := parseHistorySpan(c.Args[2:])
		if err != nil {
			return err
		}
		node := c.Node
		c.Background(func() ([]byte, error) {
			text, err := node.History(span)
			return wire.AppendBulk(nil, text), err
		})
		return nil
	},
}

// MILLRACE STREAMHISTORY start end steps key [key ...]: time series of the streams' metrics.
var millraceStreamHistory = Command{
	Name: "streamhistory", Syntax: "MILLRACE STREAMHISTORY start end steps key [key ...]", Frequent: true,
	Summary: "Returns time series of stream metrics. For a single stream, includes its consumer groups.",
	Since:   "0.3.0", Group: "cluster", Complexity: "O(N) where N is the number of retained per-minute and per-hour samples.",
	Differences: "Arguments and format follow MILLRACE HISTORY. Only [the largest streams and groups](limits.md#http-api-and-metrics) have a " +
		"history.",
	Arguments: append(slices.Clone(historyArguments), Argument{Name: "key", Type: "key", KeySpec: 1, Multiple: true}),
	Arity:     -6, Flags: ReadOnly | NoScript, Categories: CatRead | CatStream | CatSlow,
	Keys:  []commands.KeySpec{{Flags: []string{"RO", "access"}, Begin: 5, Last: -1, Step: 1}},
	Class: Barrier,
	Serve: func(c *ServeCall) error {
		span, err := parseHistorySpan(c.Args[2:])
		if err != nil {
			return err
		}
		node, db, keys := c.Node, c.Session.DB(), make([]string, 0, len(c.Args)-5)
		for _, key := range c.Args[5:] {
			keys = append(keys, string(key))
		}
		c.Background(func() ([]byte, error) {
			text, err := node.StreamHistory(span, db, keys)
			return wire.AppendBulk(nil, text), err
		})
		return nil
	},
}

func parseHistorySpan(args [][]byte) (s commands.HistorySpan, err error) {
	if s.From, err = parseHistoryTime(args[0], "-", 0); err != nil {
		return s, err
	}
	if s.To, err = parseHistoryTime(args[1], "+", math.MaxInt64); err != nil {
		return s, err
	}
	steps, ok := commands.ParseInt(args[2])
	if !ok || steps < 1 || steps > maxHistorySteps {
		return s, commands.OutOfRange("steps", args[2], 1, maxHistorySteps)
	}
	s.Steps = int(steps)
	return s, nil
}

func parseHistoryTime(arg []byte, open string, openMs int64) (ms int64, err error) {
	if string(arg) == open {
		return openMs, nil
	}
	ms, ok := commands.ParseInt(arg)
	if !ok || ms < 0 {
		return 0, commands.Instead(errHistoryTime, arg)
	}
	return ms, nil
}
