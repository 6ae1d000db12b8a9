package tokens

import (
	"fmt"
	"testing"

	"github.com/kgs-cluster/kgs/fsm/internal/txn/txntest"
	"github.com/kgs-cluster/kgs/fsm/pb"
	"github.com/kgs-cluster/kgs/store"
)

func anyDomain(string) *pb.Result { return nil }

func TestSessionsAndTokensHaveTheirOwnLimits(t *testing.T) {
	log := txntest.New(t)
	log.Apply(func() {
		for i := range Max - 1 {
			log.Tx.Put(store.Tokens, fmt.Appendf(nil, "T%07d", i), &pb.Token{Role: pb.Role_READ})
		}
		for i := range maxSessions - 1 {
			log.Tx.Put(store.Tokens, fmt.Appendf(nil, "S%07d", i), &pb.Token{
				Role:      pb.Role_READ,
				Name:      fmt.Sprint(i),
				Person:    "P",
				ExpiresAt: log.Now + 1000,
			})
		}
	})
	table := New(&log.Tx, anyDomain)
	log.Check(table.Load(log.DB))
	create := func(id, person string, want pb.Code) {
		t.Helper()
		log.Apply(func() {
			table.StartEntry()
			if got := table.Create(&pb.CreateToken{
				Id:     id,
				Hash:   make([]byte, 32),
				Role:   pb.Role_READ,
				Name:   id,
				Person: person,
				Ttl:    1 << 30,
			}); got.Code != want {
				t.Errorf("%s: got %v, want %v", id, got, want)
			}
		})
	}
	create("session1", "P", pb.Code_OK)
	create("session2", "P", pb.Code_TOO_MANY_TOKENS)
	create("0token01", "", pb.Code_OK)
	create("0token02", "", pb.Code_TOO_MANY_TOKENS)
	log.Now += 1000
	create("session2", "P", pb.Code_OK)
	if got := log.Count(store.Tokens); got != Max+2 {
		t.Errorf("%d rows after the sessions have expired, want %d", got, Max+2)
	}
}
