// This program runs calls through go-redis for TestOldGoRedis, and prints their results as JSON. It
// finds the methods by reflection, so it compiles with every release.
package main

import (
	"context"
	"encoding/json"
	"fmt"
	"log"
	"os"
	"reflect"
	"strings"

	"github.com/redis/go-redis/v9"
)

type job struct {
	Options json.RawMessage
	Cluster bool
	Mode    string   // direct, pipeline or multi
	Calls   []string // a method's name, and its arguments in JSON
}

type result struct{ Value, Err string }

func main() {
	var j job
	check(json.NewDecoder(os.Stdin).Decode(&j))
	var results []result
	client := j.connect()
	for _, call := range j.Calls {
		r := j.run(client, call)
		if r.Err != "" { // a part of the reply may be unread
			client.Close()
			client = j.connect()
		}
		results = append(results, r)
	}
	check(json.NewEncoder(os.Stdout).Encode(results))
}

func (j job) connect() redis.UniversalClient {
	if j.Cluster {
		var o redis.ClusterOptions
		check(json.Unmarshal(j.Options, &o))
		return redis.NewClusterClient(&o)
	}
	var o redis.Options
	check(json.Unmarshal(j.Options, &o))
	return redis.NewClient(&o)
}

func (j job) run(client redis.UniversalClient, call string) result {
	var target redis.Cmdable = client
	switch j.Mode {
	case "pipeline":
		target = client.Pipeline()
	case "multi":
		target = client.TxPipeline()
	}
	name, args, _ := strings.Cut(call, " ")
	method := reflect.ValueOf(target).MethodByName(name)
	if !method.IsValid() {
		return result{Err: "no such method"}
	}
	cmd := method.Call(arguments(method.Type(), args))[0]
	err := cmd.Interface().(redis.Cmder).Err()
	if pipeline, ok := target.(redis.Pipeliner); ok {
		pipeline.Ping(context.Background()) // fails if the reply before it has the wrong length
		_, err = pipeline.Exec(context.Background())
	}
	if err != nil {
		return result{Err: err.Error()}
	}
	return result{Value: fmt.Sprintf("%+v", cmd.MethodByName("Val").Call(nil)[0])}
}

func arguments(method reflect.Type, text string) []reflect.Value {
	var encoded []json.RawMessage
	check(json.Unmarshal([]byte("["+text+"]"), &encoded))
	values := []reflect.Value{reflect.ValueOf(context.Background())}
	for _, e := range encoded {
		last := method.NumIn() - 1
		kind := method.In(min(len(values), last))
		if method.IsVariadic() && len(values) >= last {
			kind = kind.Elem()
		}
		value := reflect.New(kind)
		check(json.Unmarshal(e, value.Interface()))
		values = append(values, value.Elem())
	}
	return values
}

func check(err error) {
	if err != nil {
		log.Fatal(err)
	}
}
