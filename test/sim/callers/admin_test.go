package callers

import (
	"maps"

	"github.com/kgs-cluster/kgs/test/sim/wire"
	"github.com/kgs-cluster/kgs/test/support/check"
	"github.com/kgs-cluster/kgs/test/support/oracle"
)

// maxRestores limits the restores of a seed, because each burns what is left of most key spaces.
const maxRestores = 3

// backup is a file, with the links that it has.
type backup struct {
	name  string
	file  string
	links map[linkID]link
}

func (w *world) saveBackup() {
	b := backup{
		name:  w.newName("backup-"),
		file:  string(w.must("GET /v1/cluster/snapshot", "").Body),
		links: maps.Clone(w.links),
	}
	w.backups = append(w.backups, b)
	w.note("%s is saved", b.name)
}

// restoreBackup resets the links. All that the books say about keys and codes stays true.
func (w *world) restoreBackup() {
	if len(w.backups) == 0 || w.restores == maxRestores {
		return
	}

	b := pick(w, w.backups)
	r := request("PUT /v1/cluster/snapshot", b.file, "")
	r.Header["Content-Type"] = "application/octet-stream"
	op := w.record(oracle.Op{Kind: oracle.Restore, File: b.name}, func() wire.Answer { return w.send("restore", admin, r) })
	w.note("%v", &op)
	if op.Outcome != oracle.OK {
		return
	}

	w.restores++
	for id := range w.links {
		w.links[id] = b.links[id]
	}
}

func (w *world) createToken(name string) {
	var created token
	check.NoError(w.t, w.must("POST /v1/tokens", wire.Object("name", name, "role", "write")).Decode(&created))
	w.tokens[name] = created
}

// rotateToken replaces a caller's token. Its receipts and idempotency keys belong to its name, and stay valid.
func (w *world) rotateToken() {
	name := w.anyCaller()
	old := w.tokens[name]
	w.createToken(name)
	w.must("DELETE /v1/tokens/"+old.ID, "")
}

// renewDomain deletes the added domain with all its links, and adds it again.
func (w *world) renewDomain() {
	w.note("%s is deleted and added again", addedDomain)
	w.must("POST /v1/links/bulk/delete?domain="+addedDomain, wire.Object("all", true))
	for id := range w.links {
		if id.domain == addedDomain {
			w.links[id] = link{}
		}
	}

	w.must("DELETE /v1/domains/"+addedDomain, "")
	w.must("POST /v1/domains", wire.Object("name", addedDomain))
}

func (w *world) transferLeadership() {
	w.note("the leader hands over")
	w.send("transfer", admin, request("POST /v1/cluster/transfer", "{}", ""))
}

// killLeader loses the keys in the leader's buffers. No request is under way.
func (w *world) killLeader() {
	w.note("the leader is killed")
	old := w.cluster.WaitLeader()
	w.cluster.Kill(old)
	w.cluster.WaitLeaderOther(old)

	w.cluster.Run(old)
	w.openFront(old)
	w.cluster.WaitEqual(w.t)
}
