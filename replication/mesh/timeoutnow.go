package mesh

import (
	"context"
	"encoding/binary"

	"github.com/hashicorp/raft"
)

// kindTimeoutNow carries a TimeoutNow with the address in its header, to which the sender has added
// its term. The lane's frame has no field for that.
const kindTimeoutNow Kind = 254

// TimeoutNow implements raft.Transport.
func (t *transport) TimeoutNow(_ raft.ServerID, target raft.ServerAddress, args *raft.TimeoutNowRequest, _ *raft.TimeoutNowResponse) error {
	node, err := t.nodeAt(target)
	if err != nil {
		return err
	}
	body := append(binary.LittleEndian.AppendUint32(nil, t.layer.group), args.Addr...)
	_, err = t.layer.mesh.Call(context.Background(), node, kindTimeoutNow, body)
	return err
}

func (m *Mesh) receiveTimeoutNow(ctx context.Context, from Identity, body []byte) ([]byte, error) {
	if len(body) < 4 {
		return nil, errUnexpected
	}
	t := m.openTransport(binary.LittleEndian.Uint32(body))
	if t == nil {
		return nil, raft.ErrTransportShutdown
	}
	header := raft.RPCHeader{ProtocolVersion: raft.ProtocolVersionMax, ID: []byte(nodeAddr(from.Node).String()), Addr: body[4:]}
	responses, consumer := make(chan raft.RPCResponse, 1), t.consumer
	for {
		select {
		case consumer <- raft.RPC{Command: &raft.TimeoutNowRequest{RPCHeader: header}, RespChan: responses}:
			consumer = nil
		case response := <-responses:
			return nil, response.Error
		case <-t.layer.closed:
			return nil, raft.ErrTransportShutdown
		case <-ctx.Done():
			return nil, ctx.Err()
		}
	}
}
