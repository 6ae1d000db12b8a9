package main

// clients let an outage outlast its fault, or fail the calls of an ordinary program. The simulation
// does not try them, because its users wait for each answer.
var clients = []bug{
	{
		name:  "calls-never-wait",
		words: "a client starts every call, although no node answers",
		edits: []edit{{"httpapi/client/gate.go", " && now.Sub(g.quietSince) < maxSilence {", " {"}},
		pkg:   "./httpapi/client",
		run:   "TestP9_TheOutageEndsWithTheFault",
	},
	{
		name:  "hedges-unthrottled",
		words: "every call hedges while all nodes are slow",
		edits: []edit{{"httpapi/client/hedge.go", "if now.Sub(h.allowedAt) >= minHedgeDelay {", "if true {"}},
		pkg:   "./httpapi/client",
		run:   "TestP9_TheOutageEndsWithTheFault",
	},
	{
		name:  "handshakes-unbounded",
		words: "every waiting request starts a TLS handshake",
		edits: []edit{{"httpapi/client/dial.go", "case d.isHTTP1.Load():", "case true:"}},
		pkg:   "./httpapi/client",
		run:   "TestP9_TheOutageEndsWithTheFault",
	},
	{
		name:  "leader-never-awaited",
		words: "without a majority, every retry costs a connection",
		edits: []edit{{"httpapi/client/backoff.go", "return attempts >= max(balancerTries, len(c.nodes))", "return false"}},
		pkg:   "./httpapi/client",
		run:   "TestALostMajorityCostsFewConnections",
	},
	{
		name:  "urgent-hedges-wait",
		words: "calls with a short timeout wait until another hedge has won",
		edits: []edit{{"httpapi/client/hedge.go", "if isUrgent {", "if false {"}},
		pkg:   "./httpapi/client",
		run:   "TestShortTimeoutsGetPastASilentNearbyNode",
	},
	{
		name:  "slow-nodes-left",
		words: "a hedge moves the client away from a node that answers",
		edits: []edit{{"httpapi/client/retry.go", "r.leaveIfDead(silent)", "r.leave(silent, nil)"}},
		pkg:   "./httpapi/client",
		run:   "TestSlowNodesDoNotSendTheClientBackToASilentOne",
	},
}
