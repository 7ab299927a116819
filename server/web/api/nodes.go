package api

import (
	"context"
	"time"
	"unicode/utf8"

	"google.golang.org/grpc"
	"google.golang.org/grpc/health/grpc_health_v1"

	millracev1 "github.com/millrace-io/millrace/api/millrace/v1"
	"github.com/millrace-io/millrace/internal/display"
	"github.com/millrace-io/millrace/server/observe/overview"
)

type nodes struct {
	millracev1.UnimplementedNodesServer
	*API
}

func (n *nodes) List(ctx context.Context, _ *millracev1.ListNodesRequest) (*millracev1.ListNodesResponse, error) {
	var report overview.Report
	if err := n.xq(ctx).Report(&report, "OVERVIEW"); err != nil {
		return nil, err
	}
	response := new(millracev1.ListNodesResponse)
	for i := range report.Nodes {
		one := &report.Nodes[i]
		node := &millracev1.Node{Id: one.ID, Address: one.Addr, Http: one.HTTP, State: one.State, Version: one.Version}
		for _, l := range report.Leaders {
			if l.Node == one.ID {
				node.Leads++
			}
		}
		response.Nodes = append(response.Nodes, node)
	}
	return response, nil
}

func (n *nodes) Health(ctx context.Context, _ *millracev1.HealthRequest) (*millracev1.HealthResponse, error) {
	w := n.node.Writes()
	response := &millracev1.HealthResponse{Ready: w.Serves()}
	if w.Refused() {
		response.Reasons = []string{w.String()}
	}
	if w.State != overview.WritesHang {
		for _, line := range n.warningsOfCall(ctx) {
			response.Warnings = append(response.Warnings, textOf(line))
		}
	}
	return response, nil
}

// textOf returns name as valid UTF-8, with invalid bytes escaped as \xff.
func textOf(name string) string {
	if utf8.ValidString(name) {
		return name
	}
	return display.Text(name).String()
}

// health implements the standard gRPC health service, for load balancers and orchestrators.
type health struct {
	grpc_health_v1.UnimplementedHealthServer
	node Node
}

// pollInterval is how often Watch checks the status.
const pollInterval = time.Second

func (h *health) status() grpc_health_v1.HealthCheckResponse_ServingStatus {
	if w := h.node.Writes(); !w.Serves() {
		return grpc_health_v1.HealthCheckResponse_NOT_SERVING
	}
	return grpc_health_v1.HealthCheckResponse_SERVING
}

func (h *health) Check(context.Context, *grpc_health_v1.HealthCheckRequest) (*grpc_health_v1.HealthCheckResponse, error) {
	return &grpc_health_v1.HealthCheckResponse{Status: h.status()}, nil
}

func (h *health) Watch(_ *grpc_health_v1.HealthCheckRequest, stream grpc.ServerStreamingServer[grpc_health_v1.HealthCheckResponse]) error {
	tick := time.NewTicker(pollInterval)
	defer tick.Stop()
	for last := grpc_health_v1.HealthCheckResponse_UNKNOWN; ; {
		if now := h.status(); now != last {
			last = now
			if err := stream.Send(&grpc_health_v1.HealthCheckResponse{Status: now}); err != nil {
				return err
			}
		}
		select {
		case <-tick.C:
		case <-stream.Context().Done():
			return stream.Context().Err()
		}
	}
}
