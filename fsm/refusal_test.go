package fsm

import (
	"bytes"
	"strings"
	"testing"
	"unicode/utf8"

	"github.com/kgs-cluster/kgs/fsm/internal/core/receipts"
	"github.com/kgs-cluster/kgs/fsm/internal/refusal"
	"github.com/kgs-cluster/kgs/fsm/pb"
	"github.com/kgs-cluster/kgs/test/support/check"
)

// Two builds of this program may differ in the characters that %q escapes, and in a library's message about
// a damaged backup. The texts are stored, so the nodes would report each other as diverged. Texts from
// version 2 remain unchanged.
func TestRefusalsSayTheSameInEveryBuild(t *testing.T) {
	for _, c := range []struct {
		refused *pb.Command
		v2, v3  string
	}{
		{generate("größe 🫨\u00a0\n", 1), `"größe 🫨\u00a0\n"`, `"gr\u00f6\u00dfe \U0001fae8\u00a0\n"`},
		{cmd(&pb.DeleteLink{Key: "owned", As: "Björk"}), "it belongs to Jörg", "it belongs to Jörg"},
	} {
		for version, want := range map[uint32]string{2: c.v2, 3: c.v3} {
			d := driverOf(t, version)
			d.ok(cmd(&pb.CreateLink{Alias: "owned", Link: &pb.Link{Url: "https://a.example", Owner: "Jörg"}}))
			check.Equal(t, d.do(c.refused).Detail, want)
		}
	}

	d := newDriver(t)
	file := d.backup()
	for _, damaged := range [][]byte{file[:len(file)-1], file[:100], append(bytes.Clone(file), 0), bytes.Replace(file, []byte("default"), []byte("d\xffault"), 1)} {
		r := d.restore(damaged, 1)
		check.Equal(t, r.Code, pb.Code_INVALID)
		check.Equal(t, r.Detail, ErrBackup.Error())
	}
}

// A refusal is stored for a day, so its text must be short even if it contains a long name.
func TestRefusalsAreShort(t *testing.T) {
	d := newDriver(t)
	d.ok(generate(digits, 10))
	receipt := d.receiptOf(digits, d.ok(lease(digits, 10)))
	for _, long := range []string{strings.Repeat("a", 1<<20), strings.Repeat("ö", 1<<19), strings.Repeat("x🫨", 1<<17), strings.Repeat("\x00\"", 1<<18)} {
		for _, c := range []*pb.Command{generate(long, 1), deleteLink(long), taken(digits, long), returnKeys(receipt, long),
			cmd(&pb.RemoveNode{Id: long}), revokeToken(long), createKeyspace(&pb.Keyspace{
				Name:     "x",
				Alphabet: long,
				Prefix:   long,
			})} {
			r := d.do(c)
			if r.Code == pb.Code_OK || len(r.Detail) > refusal.MaxDetail || !utf8.ValidString(r.Detail) {
				t.Errorf("%T: %v, a text of %d bytes: %.100q", c.Op, r.Code, len(r.Detail), r.Detail)
			}
		}
	}
}

func TestRefusalOfReceiptMentionsOwner(t *testing.T) {
	want := "another owner"
	if err := ResultError(refusal.New(pb.Code_INVALID_RECEIPT, "%v", receipts.ErrInvalid)); !strings.Contains(err.Error(), want) {
		t.Errorf("got %v, want an error with %q", err, want)
	}
}
