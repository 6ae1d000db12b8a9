package httpapi

import (
	"fmt"
	"strings"
	"testing"

	"github.com/kgs-cluster/kgs/fsm/pb"
	"github.com/kgs-cluster/kgs/httpapi/client"
	"github.com/kgs-cluster/kgs/test/support/check"
	"github.com/kgs-cluster/kgs/test/support/harness"
)

func TestWriterNeedsTheReceiptInANewKeyspace(t *testing.T) {
	t.Parallel()
	withShop(t, 3, func(t *testing.T, s *shop) {
		writer := "X-Api-Key: " + s.token(&pb.CreateToken{Role: pb.Role_WRITE})
		editor := "X-Api-Key: " + s.token(&pb.CreateToken{Role: pb.Role_EDITOR})
		takeLink := func(space string) (without, with string) {
			taken := s.send("POST /v1/keys", `{"keyspace":"`+space+`"}`, s.admin, "Accept: text/plain").wantStatus(201)
			start := fmt.Sprintf(`{"url":"https://a.example/","keyspace":%q,"key":%q`, space, strings.TrimSpace(taken.Body.String()))
			return start + "}", fmt.Sprintf(`%s,"receipt":%q}`, start, taken.Header().Get("X-Kgs-Receipt"))
		}
		posters := client.NewKeyspace{Name: "posters", Alphabet: "digits", Length: 9}
		check.True(t, check.Must(s.client("n2").CreateKeyspace(harness.Patient(t), posters)).WritersNeedReceipt, "writers need receipts")

		for _, space := range []string{"default", "posters"} {
			without, with := takeLink(space)
			s.send("POST /v1/links", without, writer).wantStatus(403).wantText("receipt_required", "TakeWithReceipt", "--format json")
			s.send("POST /v1/links/batch", without, writer, "Content-Type: application/x-ndjson").wantText("receipt_required")
			s.send("POST /v1/links", with, writer).wantStatus(201)

			without, _ = takeLink(space)
			s.send("POST /v1/links", without, editor).wantStatus(201)
		}

		// A set-up script neither fails nor undoes the admin's choice.
		s.send("PATCH /v1/keyspaces/posters", `{"require_receipt":false}`).wantStatus(200)
		flyers := client.NewKeyspace{Name: "flyers", Alphabet: "digits", Length: 10, OptionalReceipt: true}
		for _, space := range []client.NewKeyspace{posters, flyers} {
			check.Must(s.client("n3").CreateKeyspace(harness.Patient(t), space))
			without, _ := takeLink(space.Name)
			s.send("POST /v1/links", without, writer).wantStatus(201)
		}
	})
}

func TestTheAdviceOnAReceipt(t *testing.T) {
	t.Parallel()
	withShop(t, 3, func(t *testing.T, s *shop) {
		for _, space := range []client.NewKeyspace{
			{Name: "strict", Alphabet: "digits", Length: 9, RequireReceipt: true},
			{Name: "lax", Alphabet: "digits", Length: 10, OptionalReceipt: true},
			{Name: "orders", Alphabet: "digits", Length: 11, Standalone: true},
		} {
			check.Must(s.client("n2").CreateKeyspace(harness.Patient(t), space))
		}

		for _, tt := range []struct {
			role        pb.Role
			space, want string
		}{
			{pb.Role_WRITE, "default", "true"},
			{pb.Role_KEYS, "default", "false"},
			{pb.Role_EDITOR, "default", "false"},
			{pb.Role_KEYS, "strict", "true"},
			{pb.Role_ADMIN, "strict", "true"},
			{pb.Role_WRITE, "lax", "false"},
			{pb.Role_WRITE, "orders", "false"},
		} {
			token := "X-Api-Key: " + s.token(&pb.CreateToken{Role: tt.role})
			body := `{"keyspace":"` + tt.space + `"}`
			s.send("POST /v1/keys", body, token, "Prefer: receipt-advice").wantStatus(201).wantHeader("X-Kgs-Receipt-Needed", tt.want)
			s.send("POST /v1/keys", body, token).wantStatus(201).wantHeader("X-Kgs-Receipt-Needed", "")
		}
	})
}

func TestNewVouchersAreRestricted(t *testing.T) {
	t.Parallel()
	withShop(t, 3, func(t *testing.T, s *shop) {
		writer := "X-Api-Key: " + s.token(&pb.CreateToken{Role: pb.Role_WRITE})
		isRestricted := func(node string, space client.NewKeyspace) bool {
			return check.Must(s.client(node).CreateKeyspace(harness.Patient(t), space)).Restricted
		}

		cards := client.NewKeyspace{Name: "cards", Alphabet: "digits", Length: 14, Redeemable: true, DryRun: true}
		check.Equal(t, isRestricted("n2", cards), true)
		cards.DryRun = false
		check.Equal(t, isRestricted("n2", cards), true)
		s.send("POST /v1/keys", `{"keyspace":"cards"}`, writer).wantStatus(403).wantText("--keyspace cards")

		// A key space that is stored without the restriction keeps that setting.
		open := client.NewKeyspace{Name: "open", Alphabet: "digits", Length: 15, Redeemable: true, Unrestricted: true}
		check.Equal(t, isRestricted("n2", open), false)
		open.Unrestricted = false
		check.Equal(t, isRestricted("n3", open), false)
		s.send("POST /v1/keys", `{"keyspace":"open"}`, writer).wantStatus(201)
	})
}
