package fsm

import (
	"slices"
	"strings"
	"testing"

	"google.golang.org/protobuf/proto"

	"github.com/kgs-cluster/kgs/fsm/internal/shortener/linktable"
	"github.com/kgs-cluster/kgs/fsm/pb"
	"github.com/kgs-cluster/kgs/test/support/check"
)

func (w *world) rules() []*pb.Rule {
	if w.model.State.Version < 6 || !w.chance(6, "has rules") {
		return nil
	}
	a := &pb.Rule{Url: "https://a.example", Device: "ios", From: 1}
	b := &pb.Rule{
		Url:       "https://b.example",
		Languages: []string{"de"},
		Countries: []string{"AT"},
		Query:     []string{"a=b"},
		Before:    2,
	}
	return pick(w, [][]*pb.Rule{{a}, {a, b}, {b, a}}, "rules")
}

func (w *world) passwordHash() string {
	if w.model.State.Version < 6 || !w.chance(6, "has a password") {
		return ""
	}
	return pick(w, []string{"one", "two"}, "hash")
}

func (w *world) changeRulesAndPassword(op *pb.UpdateLink) {
	if w.model.State.Version < 6 {
		return
	}
	if op.SetRules = w.chance(3, "sets rules"); op.SetRules {
		op.Rules = w.rules()
	}
	if w.chance(3, "sets the password") {
		op.PasswordHash = new(w.passwordHash())
	}
}

func TestRulesAreBounded(t *testing.T) {
	d := driverOf(t, 6)
	largest := &pb.Link{
		Url:          strings.Repeat("u", 2048),
		Title:        strings.Repeat("😀", 512),
		Owner:        strings.Repeat("😀", 128),
		Tags:         slices.Repeat([]string{strings.Repeat("😀", 64)}, 16),
		PasswordHash: strings.Repeat("h", linktable.MaxPasswordHash),
		Rules:        slices.Repeat([]*pb.Rule{{Url: strings.Repeat("u", MaxRuleBytes/MaxRules-3)}}, MaxRules),
	}
	d.ok(cmd(&pb.CreateLink{Alias: "largest", Link: largest}))
	size := proto.Size(d.link("largest"))
	if cached, _, _ := d.m.cache.Get("largest", &pb.Link{}); !cached || size > changeChunkSize {
		t.Errorf("the largest link has %d bytes; cached: %v; want at most %v and true",
			size, cached, changeChunkSize)
	}
	for _, link := range []*pb.Link{
		{Rules: slices.Repeat([]*pb.Rule{{}}, MaxRules+1)},
		{Rules: []*pb.Rule{{Url: strings.Repeat("u", MaxRuleBytes)}}},
		{Rules: []*pb.Rule{{Countries: make([]string, MaxRuleValues+1)}}},
		{PasswordHash: largest.PasswordHash + "h"},
	} {
		for _, result := range d.apply(cmd(&pb.CreateLink{Alias: "larger", Link: link}),
			cmd(&pb.UpdateLink{Key: "largest", SetRules: true, Rules: link.Rules, PasswordHash: &link.PasswordHash})) {
			check.Equal(t, result.Code, pb.Code_INVALID)
		}
	}
}

// A front end that lags may not know of a password, or know an old one.
func TestOnlyUnlockedVisitsCount(t *testing.T) {
	d := driverOf(t, 6)
	d.ok(cmd(&pb.CreateLink{Alias: "locked", Link: &pb.Link{MaxVisits: 1, PasswordHash: "new"}}))
	for _, hash := range []string{"", "old"} {
		check.Equal(t, d.ok(cmd(&pb.VisitLink{Key: "locked", PasswordHash: hash})).Link.Visits, uint64(0))
	}
	check.Equal(t, d.ok(cmd(&pb.VisitLink{Key: "locked", PasswordHash: "new"})).Link.Visits, uint64(1))
}

func TestBackupKeepsRulesAndPassword(t *testing.T) {
	d := driverOf(t, 6)
	d.ok(cmd(&pb.CreateLink{Alias: "locked", Link: &pb.Link{
		Url:          "https://a.example",
		PasswordHash: "hash",
		Rules:        []*pb.Rule{{Device: "ios"}},
	}}))
	want, file := d.link("locked"), d.backup()
	d.ok(cmd(&pb.UpdateLink{Key: "locked", SetRules: true, PasswordHash: new("")}))
	check.Equal(t, d.restore(file, 0).Code, pb.Code_OK)
	check.DeepEqual(t, d.link("locked"), want)
}
