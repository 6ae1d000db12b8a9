// Package names uses each Go name that the manual of 0.15.0 shows, in a program or in its text.
package names

import (
	"github.com/kgs-cluster/kgs/cluster"
	"github.com/kgs-cluster/kgs/fsm/keyspace"
	"github.com/kgs-cluster/kgs/httpapi"
	"github.com/kgs-cluster/kgs/httpapi/client"
)

var (
	_ *cluster.Config
	_ = cluster.Config{}.AutoInit
	_ = cluster.Config{}.ClusterAddr
	_ = cluster.Config{}.DataDir
	_ = cluster.Config{}.Fatal
	_ = cluster.Config{}.InitialCluster
	_ = cluster.Config{}.Logger
	_ = cluster.Config{}.Network
	_ = cluster.Config{}.NoJumps
	_ = cluster.Config{}.NodeID
	_ = cluster.Config{}.Reserved
	_ = cluster.Config{}.TLS
	_ = cluster.Config{}.TokensOff
	_ = cluster.ErrNotInitialized
	_ *cluster.Keys
	_ = cluster.Keys{}.Bytes
	_ = cluster.Keys{}.Length
	_ *cluster.Network
	_ *cluster.Node
	_ = (*cluster.Node).Close
	_ = (*cluster.Node).Init
	_ = (*cluster.Node).TakeKeys
	_ = cluster.Open
	_ = cluster.SendFloors
	_ *cluster.TCP
	_ = (*cluster.TCP).Listen
	_ *cluster.TakeRequest
	_ = cluster.TakeRequest{}.Count

	_ *keyspace.Space
	_ = (*keyspace.Space).ValidateShort

	_ *httpapi.Config
	_ = httpapi.Config{}.BaseURL
	_ = httpapi.Config{}.Local
	_ = httpapi.Config{}.Open
	_ = httpapi.Config{}.Service
	_ = httpapi.New
	_ = httpapi.Reserved
	_ *httpapi.Server
	_ = (*httpapi.Server).Serve
	_ *httpapi.Service

	_ = client.AllDomains
	_ = client.BulkChange{}.SetOwner
	_ *client.Client
	_ = (*client.Client).Close
	_ = (*client.Client).Codes
	_ = (*client.Client).CreateLink
	_ = (*client.Client).InDomain
	_ = (*client.Client).LinkPages
	_ = (*client.Client).Links
	_ = (*client.Client).NewPool
	_ = (*client.Client).Redeem
	_ = (*client.Client).Return
	_ = (*client.Client).Take
	_ = (*client.Client).Undo
	_ = (*client.Client).WatchLinks
	_ = client.CodeAliasTaken
	_ = client.CodeCodeRedeemed
	_ *client.CodeQuery
	_ *client.CodeTerms
	_ = client.CodeTerms{}.Label
	_ = client.CodeTerms{}.TTL
	_ = client.CodeWatchGone
	_ *client.Config
	_ = client.Config{}.Addrs
	_ = client.Config{}.MaxCalls
	_ = client.Config{}.TLS
	_ = client.Config{}.Timeout
	_ = client.Config{}.Token
	_ = client.ErrNotSent
	_ = client.ErrOutcomeUnknown
	_ *client.Error
	_ = client.Error{}.Code
	_ = client.Error{}.Status
	_ = client.HasCode
	_ = client.IdempotencyKey
	_ *client.Keys
	_ = client.Keys{}.Keys
	_ = client.Keys{}.Receipt
	_ = client.Keys{}.Warning
	_ *client.Link
	_ = client.Link{}.Key
	_ = (*client.Link).Name
	_ = client.Link{}.ShortURL
	_ = client.Link{}.URL
	_ *client.LinkHandler
	_ = client.LinkHandler{}.Delete
	_ = client.LinkHandler{}.Put
	_ *client.LinkPage
	_ = client.LinkPage{}.Links
	_ = (*client.LinkPage).WatchAfter
	_ *client.LinkQuery
	_ = client.LinkQuery{}.Limit
	_ = client.LinkQuery{}.Tag
	_ *client.ListedCode
	_ *client.Meta
	_ = client.Meta{}.Replayed
	_ = client.New
	_ = client.NewKeyspace{}.Unrestricted
	_ *client.NewLink
	_ = client.NewLink{}.Alias
	_ = client.NewLink{}.URL
	_ *client.Option
	_ *client.Pool
	_ = (*client.Pool).Close
	_ = (*client.Pool).Take
	_ = (*client.Pool).TakeWithReceipt
	_ *client.PoolConfig
	_ = client.PoolConfig{}.Keyspace
	_ = client.PoolConfig{}.Min
	_ *client.Redemption
	_ = client.Redemption{}.UsesLeft
	_ = client.WithIdempotencyKey
	_ = client.WithReadAhead
	_ = client.WithTerms
)
