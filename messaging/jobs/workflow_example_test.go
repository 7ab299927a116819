package jobs_test

import (
	"context"
	"fmt"
	"log"
	"strings"

	"github.com/millrace-io/millrace/messaging/jobs"
	"github.com/millrace-io/millrace/messaging/millracetest"
)

var (
	Split = jobs.Type[[]string, jobs.None]{Name: "split"}
	Count = jobs.Type[string, int]{Name: "count"}
	Total = jobs.Type[jobs.None, jobs.None]{Name: "total"}
)

func splitPages(ctx context.Context, pages []string) (jobs.None, error) {
	w, err := jobs.CurrentWorkflow(ctx)
	if err != nil {
		return jobs.None{}, err
	}

	var parts []*jobs.Step
	for _, page := range pages {
		parts = append(parts, Count.Step(w, page))
	}
	Total.Step(w, jobs.None{}, parts...)
	return jobs.None{}, w.Add(ctx)
}

func countWords(_ context.Context, page string) (int, error) { return len(strings.Fields(page)), nil }

func printCounts(ctx context.Context, _ jobs.None) (jobs.None, error) {
	counts, err := Count.Results(ctx)
	fmt.Println(counts)
	return jobs.None{}, err
}

func ExampleCurrentWorkflow() {
	ctx, stop := context.WithCancel(context.Background())
	defer stop()
	queue, err := jobs.Open(millracetest.ForExample(), "documents")
	if err != nil {
		log.Fatal(err)
	}
	go jobs.Worker(queue, Split.Handle(splitPages), Count.Handle(countWords), Total.Handle(printCounts)).Run(ctx)

	w := queue.Workflow("doc-4711")
	Split.Step(w, []string{"to be", "or not to be"})
	if err := w.Add(ctx); err != nil {
		log.Fatal(err)
	}
	status, err := w.Wait(ctx)
	fmt.Println(status.State, status.Steps, err)
	// Output:
	// [2 4]
	// done 4 <nil>
}
