package tokens

import (
	"strings"
	"testing"
	"time"

	"github.com/kgs-cluster/kgs/fsm"
	"github.com/kgs-cluster/kgs/fsm/pb"
	"github.com/kgs-cluster/kgs/test/support/check"
)

func TestEndingTokens(t *testing.T) {
	now := time.Date(2027, 3, 1, 12, 0, 0, 0, time.UTC)
	token := func(name string, ageDays, ttlDays int) *pb.Token {
		row := &pb.Token{Name: name, CreatedAt: now.AddDate(0, 0, -ageDays).UnixMilli()}
		if ttlDays > 0 {
			row.ExpiresAt = now.AddDate(0, 0, ttlDays-ageDays).UnixMilli()
		}
		return row
	}
	session := func(row *pb.Token) *pb.Token {
		row.Person = "Ann"
		return row
	}
	shop := token("shop", 29, 30)
	newer := func(change func(*pb.Token)) *pb.Token {
		row := token("shop", 0, 30)
		change(row)
		return row
	}

	for _, tt := range []struct {
		name string
		rows []*pb.Token // their ids are a, b and so on
		want string
	}{
		{"tomorrow", []*pb.Token{shop}, "a"},
		{"in a week", []*pb.Token{token("shop", 23, 30)}, ""},
		{"yesterday", []*pb.Token{token("shop", 31, 30)}, "a"},
		{"a week ago", []*pb.Token{token("shop", 37, 30)}, ""},
		{"never", []*pb.Token{token("shop", 29, 0)}, ""},
		{"meant for days", []*pb.Token{token("shop", 12, 13)}, ""},
		{"meant for two weeks", []*pb.Token{token("shop", 13, 14)}, "a"},
		{"a session", []*pb.Token{session(token("ann", 29, 30))}, ""},
		{"a successor", []*pb.Token{shop, token("shop", 0, 30)}, ""},
		{"a successor without an end", []*pb.Token{shop, token("shop", 0, 0)}, ""},
		{"another role", []*pb.Token{shop, newer(func(row *pb.Token) { row.Role = pb.Role_READ })}, "a"},
		{"another key space", []*pb.Token{shop, newer(func(row *pb.Token) { row.Keyspace = "gifts" })}, "a"},
		{"another domain", []*pb.Token{shop, newer(func(row *pb.Token) { row.Domain = "go.example" })}, "a"},
		{"only a checkout", []*pb.Token{shop, newer(func(row *pb.Token) { row.Checkout = true })}, "a"},
		{"another limit of links", []*pb.Token{shop, newer(func(row *pb.Token) { row.MaxLinks = 5 })}, "a"},
		{"the successor ends too", []*pb.Token{shop, token("shop", 28, 30)}, "b"},
		{"a newer one that ends earlier", []*pb.Token{shop, token("shop", 3, 1)}, "a"},
		{"a predecessor", []*pb.Token{token("shop", 99, 0), shop}, "b"},
		{"a session is no successor", []*pb.Token{shop, session(token("shop", 0, 30))}, "a"},
		{"without names", []*pb.Token{token("", 29, 30), token("", 0, 30)}, "a"},
		{"the first to expire first", []*pb.Token{shop, token("crm", 28, 30), token("till", 21, 20)}, "c a b"},
	} {
		t.Run(tt.name, func(t *testing.T) {
			var all []fsm.IdentifiedToken
			for i, row := range tt.rows {
				all = append(all, fsm.IdentifiedToken{ID: string(rune('a' + i)), Token: row})
			}

			var ids []string
			for _, found := range findEnding(all, now) {
				ids = append(ids, found.ID)
			}
			check.Equal(t, strings.Join(ids, " "), tt.want)
		})
	}
}
