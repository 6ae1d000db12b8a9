// Package peers calls the other members, and asks them for their status.
package peers

import (
	"context"
	"errors"
	"fmt"
	"net"
	"time"

	"github.com/hashicorp/raft"
	"google.golang.org/protobuf/proto"

	"github.com/kgs-cluster/kgs/cluster/internal/network/mux"
	"github.com/kgs-cluster/kgs/cluster/internal/network/rpc"
)

// The methods that nodes call on each other. Their numbers are part of the protocol.
const (
	MethodStatus rpc.Method = iota + 1
	MethodPropose
	MethodTake
	MethodReadIndex
	MethodJoin
	MethodRemove
	MethodTransfer
	MethodLeave
	MethodGone
	MethodDiverged
	MethodBurn
	MethodCompact
)

// MethodFold asks the leader to fold the journal of visits now.
const MethodFold rpc.Method = 20

// StatusTimeout limits a request for a node's status. The timeout is short, because a member that does not answer
// delays each leadership transfer and each report of the cluster's status by this long. If connecting takes longer,
// the dial continues in the background, and the next request uses the connection.
const StatusTimeout = time.Second

// AskTimeout limits one question to another node.
const AskTimeout = 2 * time.Second

// ErrUnencodable means that a request could not be encoded, and so was not sent.
var ErrUnencodable = errors.New("a message that protobuf cannot encode")

// NewClient returns a client that dials through the cluster port. decode turns a handler's
// answer into its error.
func NewClient(port *mux.Mux, decode func([]byte) error) *rpc.Client {
	return rpc.NewClient(func(_ context.Context, target string) (net.Conn, error) {
		conn, _, err := port.Dial(mux.RPC, target, port.DialTimeout())
		return conn, err
	}, decode)
}

// Call makes one RPC with protobuf messages. target is an address, or a Target.
func Call(ctx context.Context, client *rpc.Client, target string, m rpc.Method, request, response proto.Message) error {
	payload, err := proto.Marshal(request)
	if err != nil {
		return fmt.Errorf("%w: %w", ErrUnencodable, err)
	}
	answer, err := client.Call(ctx, target, m, payload)
	if err != nil {
		return err
	}
	return proto.Unmarshal(answer, response)
}

// Target returns the target that reaches this member, and no other node at its address.
func Target(s raft.Server) string { return mux.At(string(s.ID), string(s.Address)) }
