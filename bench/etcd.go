//go:build linux

package main

import (
	"context"
	"fmt"
	"strings"
	"time"

	"github.com/millrace-io/millrace/bench/payload"
	"google.golang.org/grpc"
	"google.golang.org/grpc/backoff"
	"google.golang.org/grpc/credentials/insecure"
	"google.golang.org/protobuf/encoding/protowire"
	"google.golang.org/protobuf/types/known/emptypb"
)

// etcdArguments enables pre-vote, which is the default only since etcd 3.5.
func etcdArguments(n *faultNode, all []*faultNode) []string {
	var peers []string
	for _, peer := range all {
		peers = append(peers, fmt.Sprintf("n%d=http://%s", peer.id, peer.proxy.Addr()))
	}
	return []string{
		"--name", fmt.Sprint("n", n.id), "--data-dir", n.dir, "--pre-vote",
		"--listen-client-urls", "http://" + n.addr, "--advertise-client-urls", "http://" + n.addr,
		"--listen-peer-urls", "http://" + n.peerAddr, "--initial-advertise-peer-urls", "http://" + n.proxy.Addr(),
		"--initial-cluster", strings.Join(peers, ","),
	}
}

// Field numbers in etcd's rpc.proto.
const (
	etcdPutKey       protowire.Number = 1
	etcdPutValue     protowire.Number = 2
	etcdReplyHeader  protowire.Number = 1
	etcdHeaderMember protowire.Number = 2
	etcdStatusLeader protowire.Number = 4
)

// dialEtcd returns a client that connects at its first call. It reconnects every 10 ms, because gRPC's default backoff of a second or
// more would count as an outage of etcd.
func dialEtcd(addr string) (*grpc.ClientConn, error) {
	const retry = 10 * time.Millisecond
	return grpc.NewClient("passthrough:///"+addr, grpc.WithTransportCredentials(insecure.NewCredentials()), grpc.WithNoProxy(),
		grpc.WithConnectParams(grpc.ConnectParams{
			Backoff:           backoff.Config{BaseDelay: retry, Multiplier: 1, MaxDelay: retry},
			MinConnectTimeout: probeTimeout,
		}))
}

// callEtcd calls a method of etcd's gRPC API with an encoded request, and returns the encoded reply. Both travel as the unknown fields
// of an empty message, so etcd's generated code is not needed.
func (n *faultNode) callEtcd(method string, request []byte) ([]byte, error) {
	ctx, cancel := context.WithTimeout(context.Background(), probeTimeout)
	defer cancel()
	var in, out emptypb.Empty
	in.ProtoReflect().SetUnknown(request)
	err := n.etcdClient.Invoke(ctx, "/etcdserverpb."+method, &in, &out, grpc.WaitForReady(true))
	return out.ProtoReflect().GetUnknown(), err
}

func (n *faultNode) putEtcd(key string) ([]byte, error) {
	request := protowire.AppendTag(nil, etcdPutKey, protowire.BytesType)
	request = protowire.AppendString(request, key)
	request = protowire.AppendTag(request, etcdPutValue, protowire.BytesType)
	request = protowire.AppendString(request, payload.Small())
	return n.callEtcd("KV/Put", request)
}

// protoField returns the encoded value of a message's field, or nil if it is absent.
func protoField(message []byte, want protowire.Number) []byte {
	for {
		number, _, size := protowire.ConsumeField(message)
		if size < 0 {
			return nil
		}
		if number == want {
			return message[protowire.SizeTag(number):size]
		}
		message = message[size:]
	}
}

// learnEtcdIDs writes through each node, and records its member ID.
func learnEtcdIDs(nodes []*faultNode) error {
	for _, n := range nodes {
		reply, err := n.putEtcd("ready")
		if err != nil {
			return err
		}
		header, _ := protowire.ConsumeBytes(protoField(reply, etcdReplyHeader))
		n.etcdID, _ = protowire.ConsumeVarint(protoField(header, etcdHeaderMember))
		if n.etcdID == 0 {
			return fmt.Errorf("no member ID in the reply of etcd node %d", n.id)
		}
	}
	return nil
}

// etcdLeader returns the leader, or nil if the observer reports none.
func etcdLeader(observer *faultNode, all []*faultNode) *faultNode {
	status, err := observer.callEtcd("Maintenance/Status", nil)
	leader, _ := protowire.ConsumeVarint(protoField(status, etcdStatusLeader)) // 0 if absent
	for _, n := range all {
		if err == nil && n.etcdID == leader {
			return n
		}
	}
	return nil
}
