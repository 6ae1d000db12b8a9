package fsm

import (
	"slices"
	"strings"
	"testing"

	"google.golang.org/protobuf/proto"

	"github.com/kgs-cluster/kgs/fsm/keyspace"
	"github.com/kgs-cluster/kgs/fsm/pb"
	"github.com/kgs-cluster/kgs/test/support/check"
)

func renamed(row *pb.Keyspace, name string) *pb.Keyspace {
	row = proto.CloneOf(row)
	row.Name = name
	return row
}

func TestStandaloneKeySpacesOfOneFormDiffer(t *testing.T) {
	d := newDriver(t)
	first := map[string][]string{}
	for _, name := range []string{"spring", "fall"} {
		d.ok(createKeyspace(renamed(serials, name)))
		d.ok(generate(name, 10))
		first[name] = d.keysOf(name, d.ok(direct(name, 10)))
	}
	if slices.ContainsFunc(first["spring"], func(key string) bool { return slices.Contains(first["fall"], key) }) {
		t.Errorf("the first keys are %v, want other ones for each key space", first)
	}

	// If its creation is lost and repeated, the floor must burn the same keys.
	again := newDriver(t)
	again.ok(createKeyspace(renamed(serials, "fall")))
	check.Equal(t, again.key("fall", 0), first["fall"][0])
}

func TestAStandaloneKeySpaceIsInNobodysWay(t *testing.T) {
	d := usedUp(t, 0)
	d.ok(createKeyspace(pins))
	d.ok(createKeyspace(serials))
	check.NoError(t, d.m.Growth(d.keyspace(digits)))
	d.ok(grow(digits, 6))

	d.ok(generate(pins.Name, size))
	check.NoError(t, d.m.Growth(d.keyspace(pins.Name)))
	d.ok(grow(pins.Name, 6))
}

func TestStandaloneKeysAndLinksIgnoreEachOther(t *testing.T) {
	d := newDriver(t)
	d.ok(createKeyspace(serials))
	before, after := d.key(serials.Name, 0), d.key(serials.Name, 1)
	d.ok(alias(before))
	d.ok(generate(serials.Name, 10))
	leased := d.ok(direct(serials.Name, 3))
	check.Equal(t, positionsOf(leased), "[0 1 2]")

	d.ok(alias(after))
	d.refused(pb.Code_STANDALONE, taken(serials.Name, d.key(serials.Name, 2)))
	d.refused(pb.Code_STANDALONE, d.generated(serials.Name, leased.Grants[0].Lease, 2))
	check.False(t, check.Must(d.m.Key(serials.Name, after)).Link, "the key has a link")

	all := returnKeys(d.receiptOf(serials.Name, leased), d.keysOf(serials.Name, leased)...)
	parts := check.Must(d.m.ReturnParts(all.GetReturnKeys()))
	check.Equal(t, d.ok(cmd(parts[0])).Count, uint64(3))
}

func TestAStandaloneKeySpaceChangesNoSpelling(t *testing.T) {
	d := newDriver(t)
	form := &pb.Keyspace{
		Alphabet:        keyspace.Alphabets["crockford32"],
		Length:          8,
		CaseInsensitive: true,
		Standalone:      true,
	}
	d.ok(createKeyspace(renamed(form, "tickets")))
	check.Equal(t, d.ok(alias("abcd0123")).Key, "abcd0123")
	check.Equal(t, d.m.Respell("ABCD-O123"), "ABCD-O123")
	check.Equal(t, d.m.RespellKey("tickets", "abcd-O123"), "ABCD0123")

	form.Standalone = false
	d.ok(createKeyspace(renamed(form, "links")))
	check.Equal(t, d.m.Respell("ABCD-O123"), "ABCD0123")
}

func TestARefusedKeySpaceSaysWhatToChange(t *testing.T) {
	d := newDriver(t)
	d.ok(createKeyspace(serials))
	for want, change := range map[string]func(*pb.Keyspace){
		"length 7, not 8":                        func(k *pb.Keyspace) { k.Length = 8 },
		`alphabet "0123456789", not "012345678"`: func(k *pb.Keyspace) { k.Alphabet = "012345678" },
		`prefix "", not "T"; check false`:        func(k *pb.Keyspace) { k.Prefix, k.Check = "T", true },
		"another blocklist":                      func(k *pb.Keyspace) { k.Blocklist = []string{"666"} },
		"grow false, not true":                   func(k *pb.Keyspace) { k.Grow = new(true) },
		"standalone true, not false":             func(k *pb.Keyspace) { k.Standalone = false },
		"redeemable false, not true":             func(k *pb.Keyspace) { k.Redeemable = true },
		"restricted false, not true":             func(k *pb.Keyspace) { k.Restricted = true },
		"--standalone": func(k *pb.Keyspace) {
			k.Name = "other"
			k.Length = 6
			k.Standalone = false
		},
	} {
		row := proto.CloneOf(serials)
		change(row)
		if r := d.do(createKeyspace(row)); r.Code == pb.Code_OK || !strings.Contains(r.Detail, want) {
			t.Errorf("the answer is %v, want a refusal with %q", r, want)
		}
	}
}
