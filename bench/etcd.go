package main

import (
	"bytes"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"strings"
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

// etcdReply has the fields that the benchmark reads from any reply.
type etcdReply struct {
	Header struct {
		Member string `json:"member_id"`
	}
	Leader string
}

// etcdClient keeps as many connections as a prober does.
var etcdClient = http.Client{Timeout: probeTimeout, Transport: &http.Transport{MaxIdleConnsPerHost: 16}}

// callEtcd calls a method through etcd's JSON gateway.
func callEtcd(addr, method string, request map[string][]byte) (reply etcdReply, err error) {
	body, err := json.Marshal(request)
	if err != nil {
		return reply, err
	}
	response, err := etcdClient.Post("http://"+addr+"/v3/"+method, "application/json", bytes.NewReader(body))
	if err != nil {
		return reply, err
	}
	defer response.Body.Close()
	if body, err = io.ReadAll(response.Body); err != nil {
		return reply, err
	}
	if response.StatusCode != http.StatusOK {
		return reply, fmt.Errorf("etcd: %s: %s", method, body)
	}
	err = json.Unmarshal(body, &reply)
	return reply, err
}

func putEtcd(addr, key string) (etcdReply, error) {
	return callEtcd(addr, "kv/put", map[string][]byte{"key": []byte(key), "value": []byte(payload)})
}

// learnEtcdIDs writes through each node, and records its member ID.
func learnEtcdIDs(nodes []*faultNode) error {
	for _, n := range nodes {
		reply, err := putEtcd(n.addr, "ready")
		if err != nil {
			return err
		}
		n.etcdID = reply.Header.Member
	}
	return nil
}

// etcdLeader returns the leader, or nil if the observer reports none.
func etcdLeader(observer *faultNode, all []*faultNode) *faultNode {
	status, err := callEtcd(observer.addr, "maintenance/status", map[string][]byte{})
	for _, n := range all {
		if err == nil && n.etcdID == status.Leader {
			return n
		}
	}
	return nil
}
