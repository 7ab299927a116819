//go:build linux

package main

import (
	"strings"

	"github.com/millrace-io/millrace/bench/workload"
)

// program has the workloads of the client libraries.
type program struct{ *workload.Workload }

func main() { workload.Main(find) }

func find(settings *workload.Workload, name string) workload.Func {
	w := &program{settings}
	if work, found := map[string]workload.Func{
		"go-redis/pipeline": w.goRedisPipeline,
		"go-redis/multi":    w.goRedisMulti,
		"go-redis/watch":    w.goRedisWatch,
		"rueidis/pipeline":  w.rueidisPipeline,
		"rueidis/multi":     w.rueidisMulti,
		"asynq":             w.asynq,
		"connect":           w.connect,
	}[name]; found {
		return work
	}
	library, queue, _ := strings.Cut(name, "/")
	return w.OfLibrary(queue, map[string]func(addr, queue string) (workload.Library, error){
		"asynq":     openAsynq,
		"jobs":      openJobs,
		"messaging": openMessaging,
	}[library])
}
