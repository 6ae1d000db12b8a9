package fsm

import (
	"bytes"
	"fmt"
	"slices"
	"strings"
	"testing"

	"google.golang.org/protobuf/proto"
	"pgregory.net/rapid"

	"github.com/kgs-cluster/kgs/fsm/internal/core/spacerow"
	"github.com/kgs-cluster/kgs/fsm/keyspace"
	"github.com/kgs-cluster/kgs/fsm/pb"
	"github.com/kgs-cluster/kgs/store"
	"github.com/kgs-cluster/kgs/test/support/check"
)

func TestCreateKeyspace(t *testing.T) {
	d := newDriver(t)
	made := d.ok(createKeyspace(vouchers))
	check.Equal(t, made.Count, uint64(1))
	if row := made.Keyspace; row.Id != 4 ||
		row.CreatedAt != d.now ||
		row.PermutationKey != nil ||
		strings.Join(row.Blocklist, " ") != "bar foo" {
		t.Fatalf("the answer is %v", row)
	}
	same := proto.CloneOf(vouchers) // the same definition from a node that has drawn another secret
	same.PermutationKey, same.Blocklist = bytes.Repeat([]byte{9}, 32), []string{"Bar", "foo", "FOO"}
	again := d.ok(createKeyspace(same))
	check.Equal(t, again.Count, uint64(0))
	if !proto.Equal(again.Keyspace, made.Keyspace) {
		t.Fatalf("repeating the command returned %v, want %v", again.Keyspace, made.Keyspace)
	}
	check.Equal(t, d.m.tx.State.NextKeyspace, uint32(5))
	check.True(t, d.m.Blocklist(d.perm("vouchers")).Blocks([]byte("V-FOO00")), "the blocklist blocks the key")
	check.False(t, d.m.Blocklist(d.perm(digits)).Blocks([]byte("V-FOO00")), "the blocklist blocks the key")

	d.reopen()
	d.ok(generate("vouchers", 100))
	keys := d.keysOf("vouchers", d.ok(lease("vouchers", 10)))
	for _, key := range keys {
		if !strings.HasPrefix(key, "V-") || len(key) != 7 {
			t.Fatalf(`unexpected key %s, want the prefix "V-" in key and len(key) = 7`, key)
		}
	}
	d.ok(taken("vouchers", keys[0]))
	d.refused(pb.Code_KEY_BOUND, taken("vouchers", keys[0]))
	wrong := keys[1][:6] + "0"
	if wrong == keys[1] {
		wrong = keys[1][:6] + "1"
	}
	r := d.do(taken("vouchers", wrong))
	check.Equal(t, r.Code, pb.Code_NOT_IN_KEYSPACE)
	if want := "check character"; !strings.Contains(r.Detail, want) {
		t.Errorf("a wrong check character: got %q, want %q in it", r.Detail, want)
	}
	d.checkCounters("vouchers")
}

func TestCreateKeyspaceRefuses(t *testing.T) {
	d := newDriver(t)
	d.ok(createKeyspace(vouchers))
	for name, c := range map[string]struct {
		want pb.Code
		edit func(row *pb.Keyspace)
	}{
		"another of the name": {pb.Code_KEYSPACE_EXISTS, func(row *pb.Keyspace) { row.Name = "vouchers" }},
		"the name default":    {pb.Code_KEYSPACE_EXISTS, func(row *pb.Keyspace) { row.Name = DefaultKeyspace }},
		"no name":             {pb.Code_INVALID_KEYSPACE, func(row *pb.Keyspace) { row.Name = "" }},
		"a name for a path":   {pb.Code_INVALID_KEYSPACE, func(row *pb.Keyspace) { row.Name = "a/b" }},
		"a long name": {pb.Code_INVALID_KEYSPACE, func(row *pb.Keyspace) {
			row.Name = strings.Repeat("a", 65)
		}},
		"too small":              {pb.Code_INVALID_KEYSPACE, func(row *pb.Keyspace) { row.Length = 5 }},
		"too large":              {pb.Code_INVALID_KEYSPACE, func(row *pb.Keyspace) { row.Length = 33 }},
		"a length beyond an int": {pb.Code_INVALID_KEYSPACE, func(row *pb.Keyspace) { row.Length = 1<<32 - 1 }},
		"a short word":           {pb.Code_INVALID_KEYSPACE, func(row *pb.Keyspace) { row.Blocklist = []string{"ab"} }},
		"keys of default":        {pb.Code_KEYSPACES_MEET, func(row *pb.Keyspace) { row.Length = 6 }},
		"keys of wide": {pb.Code_KEYSPACES_MEET, func(row *pb.Keyspace) {
			row.Alphabet, row.Length = "GHIJKLMNOPQRSTUV", 6
		}},
		"keys of vouchers": {pb.Code_KEYSPACES_MEET, func(row *pb.Keyspace) {
			row.Alphabet, row.Length = keyspace.Base62+"-", 7
		}},
	} {
		row := proto.CloneOf(sevenDigits)
		c.edit(row)
		t.Run(name, func(t *testing.T) { d.refused(c.want, createKeyspace(row)) })
	}
	d.refused(pb.Code_INVALID_KEYSPACE, createKeyspace(nil))
	unformed := emptyDriver(t)
	defer unformed.close()
	unformed.refused(pb.Code_INVALID, createKeyspace(sevenDigits))
}

func TestTooManyKeyspaces(t *testing.T) {
	d := newDriver(t)
	next := func(i int) *pb.Command {
		return createKeyspace(&pb.Keyspace{
			Name:           fmt.Sprint("s", i),
			Alphabet:       "0123456789",
			Length:         6,
			Prefix:         fmt.Sprintf("p%04d", i),
			PermutationKey: testSecret,
		})
	}
	var all []*pb.Command
	for i := range MaxKeyspaces - 3 {
		all = append(all, next(i))
	}
	for _, r := range d.apply(all...) {
		check.Equal(t, r.Code, pb.Code_OK)
	}
	d.refused(pb.Code_TOO_MANY_KEYSPACES, next(MaxKeyspaces))
	check.Equal(t, d.do(next(0)).Count, uint64(0)) // an existing key space can be created again
}

// P4: an alias, or its tombstone, is older than a key space to which it belongs. It is never leased there,
// even if there are more links than one command searches.
func TestAliasesBeforeTheirKeyspace(t *testing.T) {
	for name, others := range map[string]int{"few links": 10, "many links": 2*claimStep + 5} {
		t.Run(name, func(t *testing.T) {
			d := newDriver(t)
			var all []*pb.Command
			for i := range others {
				all = append(all, alias(fmt.Sprintf("-other-%d", i)))
			}
			d.apply(all...)
			perm := permutationOf(sevenDigits)
			early := []string{"1234567", "7654321"}
			for pos := range uint64(300) {
				early = append(early, string(perm.AppendKey(nil, 7*pos)))
			}
			for _, key := range early {
				d.ok(alias(key))
			}
			d.ok(deleteLink(early[5]))
			d.ok(createKeyspace(sevenDigits))
			if many := others > claimStep; many != (d.keyspace("d7").ClaimFrom != "") {
				t.Fatalf("%d links, to claim from %q", others, d.keyspace("d7").ClaimFrom)
			}
			d.refused(pb.Code_ALIAS_TAKEN, alias(early[9])) // no matter whether it is claimed yet
			fresh := string(perm.AppendKey(nil, 1))
			d.ok(alias(fresh)) // while other aliases have not been claimed yet
			early = append(early, fresh)
			d.reopen()
			for tries := 0; d.keyspace("d7").Unused < 2000; tries++ {
				d.ok(generate("d7", 2400))
				if tries == 3 {
					t.Fatalf("no keys are generated: %v", d.keyspace("d7"))
				}
			}
			check.Equal(t, d.keyspace("d7").ClaimFrom, "")
			r := d.ok(lease("d7", 2000))
			for _, key := range d.keysOf("d7", r) {
				if slices.Contains(early, key) {
					t.Fatalf("the alias %s was leased", key)
				}
			}
			for _, key := range early {
				check.Equal(t, d.state("d7", key), "ALIAS")
			}
			for _, c := range []*pb.Command{taken("d7", early[0]), taken("d7", early[5])} {
				d.refused(pb.Code_KEY_NOT_TAKEN, c)
			}
			d.checkCounters("d7")
		})
	}
}

// One entry claims only a few aliases, so a key space with many of them does not block other commands.
func TestClaimingIsSpreadOverEntries(t *testing.T) {
	const aliases = 2*maxClaimed + 5
	for version, want := range map[uint32]uint64{2: aliases, 3: maxClaimed} {
		d := driverOf(t, version)
		all := make([]*pb.Command, aliases)
		for i := range all {
			all[i] = alias(fmt.Sprintf("%07d", i))
		}
		d.apply(all...)
		d.ok(createKeyspace(sevenDigits))
		check.Equal(t, d.keyspace("d7").Used, want)
		for d.keyspace("d7").ClaimFrom != "" {
			d.ok(generate("d7", 10))
		}
		check.Equal(t, d.keyspace("d7").Used, uint64(aliases))
		d.checkCounters("d7")
	}
}

// P1 and P4: no key is leased in two key spaces, and no alias is leased, no matter which key spaces exist and
// in which order they and the aliases are created.
func TestKeyspacesNeverShareKeys(t *testing.T) {
	t.Parallel()
	runs, accepted := 0, 0
	rapid.Check(t, func(t *rapid.T) {
		runs++
		d := emptyDriver(t)
		defer d.close()
		init := testInit()
		init.Keyspaces = init.Keyspaces[:1] // only the one with six digits
		d.ok(cmd(init))
		owner := map[string]string{}
		take := func(key, by string) {
			if other, taken := owner[key]; taken {
				t.Fatalf("%s was issued by %s and by %s", key, other, by)
			}
			owner[key] = by
		}
		names := []string{digits}
		secret := bytes.Repeat([]byte{8}, 32)
		drawn := func() *pb.Keyspace {
			return &pb.Keyspace{
				Name:           fmt.Sprint("s", len(names)),
				PermutationKey: secret,
				Alphabet:       rapid.SampledFrom([]string{"0123456789", "9876543210abcdef", "abcdefghijklmnop"}).Draw(t, "alphabet"),
				Length:         rapid.Uint32Range(5, 8).Draw(t, "length"),
				Prefix:         rapid.SampledFrom([]string{"", "", "1", "a", "12"}).Draw(t, "prefix"),
				Check:          rapid.Bool().Draw(t, "check"),

				CaseInsensitive: rapid.Bool().Draw(t, "either case"),
			}
		}
		for range 12 {
			row := drawn()
			if spacerow.Space(row).Validate() != nil {
				continue
			}
			perm := permutationOf(row) // the first keys would be leased first
			for range rapid.IntRange(0, 3).Draw(t, "aliases") {
				key := string(perm.AppendKey(nil, rapid.Uint64Range(0, 40).Draw(t, "pos")))
				if rapid.Bool().Draw(t, "loud") {
					key = strings.ToUpper(key)
				}
				if r := d.do(alias(key)); r.Code == pb.Code_OK {
					take(r.Key, "an alias")
				}
			}
			if d.do(createKeyspace(row)).Code == pb.Code_OK {
				names = append(names, row.Name)
				accepted++
			}
			name := rapid.SampledFrom(names).Draw(t, "leased")
			d.ok(generate(name, 50))
			for _, key := range d.keysOf(name, d.ok(lease(name, 20))) {
				take(key, name)
				if loud := strings.ToUpper(key); loud != key && d.keyspace(name).CaseInsensitive && owner[loud] != "" {
					t.Fatalf(`%s of %s can also be written %s, which belongs to %s; want ""`,
						key, name, loud, owner[loud])
				}
			}
		}
	})
	if accepted < 2*runs {
		t.Errorf("only %d key spaces were created in %d runs", accepted, runs)
	}
}

// The backup has fewer key spaces than the cluster. The other key spaces claim the aliases that
// the backup's links bring.
func TestRestoreOfFewerKeyspaces(t *testing.T) {
	d := newDriver(t)
	perm := permutationOf(sevenDigits)
	early := string(perm.AppendKey(nil, 150_000)) // above the positions that a restore burns
	// The backup contains changes that this cluster does not have, as after a recovery.
	other := newDriver(t)
	other.ok(alias(early))
	file := other.backup()

	d.ok(createKeyspace(sevenDigits))
	d.ok(generate("d7", 100))
	d.ok(lease("d7", 10))
	check.Equal(t, d.restore(file, 0).Code, pb.Code_OK)
	check.True(t, d.link(early).Alias, "the link is an alias")
	check.Equal(t, d.keyspace("d7").ClaimFrom, "-")
	d.refused(pb.Code_ALIAS_TAKEN, alias(early))
	d.ok(generate("d7", 200_000))
	check.Equal(t, d.state("d7", early), "ALIAS")
	d.checkCounters("d7")
	d.reopen()
	d.checkCounters("d7")
	check.Equal(t, d.count(store.Keyspaces), 4)
}

// If a key space in the backup differs from this cluster's key space with the same name, or the backup has
// an additional key space, it counts as a backup of another cluster: it can only be restored in a cluster
// that has not issued any keys.
func TestRestoreOfOtherKeyspaces(t *testing.T) {
	for name, edit := range map[string]func(row *pb.Keyspace){
		"prefix":      func(row *pb.Keyspace) { row.Prefix = "W-" },
		"check":       func(row *pb.Keyspace) { row.Check = false },
		"name":        func(row *pb.Keyspace) { row.Name = "invites" },
		"permutation": func(row *pb.Keyspace) { row.PermutationKey = testSecret },
	} {
		t.Run(name, func(t *testing.T) {
			other := driverOf(t, 2) // its key spaces have their own secrets
			theirs := proto.CloneOf(vouchers)
			edit(theirs)
			other.ok(createKeyspace(theirs))
			other.ok(alias("docs"))
			file := other.backup()

			d := newDriver(t)
			d.ok(createKeyspace(vouchers))
			d.ok(generate(digits, 10))
			d.ok(lease(digits, 1))
			check.Equal(t, d.restore(file, 500).Code, pb.Code_RESTORE_REFUSED)

			fresh := newDriver(t)
			fresh.ok(createKeyspace(sevenDigits)) // the restore deletes it
			fresh.ok(createKeyspace(vouchers))
			check.Equal(t, fresh.restore(file, 0).Code, pb.Code_RESTORE_REFUSED)
			r := fresh.restore(file, 500)
			check.Equal(t, r.Code, pb.Code_OK)
			check.True(t, r.Restored.Adopted, "the backup was adopted")
			check.Equal(t, fresh.keyspace(theirs.Name).Prefix, theirs.Prefix)
			if _, err := fresh.m.Keyspace("d7"); err == nil {
				t.Error("a key space from before the restore still exists")
			}
			made := fresh.ok(createKeyspace(sevenDigits)) // with an id that has never been used
			check.Equal(t, made.Keyspace.Id, uint32(6))
			fresh.ok(generate("d7", 50))
			fresh.ok(lease("d7", 50))
			for _, space := range []string{digits, theirs.Name, "d7"} {
				fresh.checkCounters(space)
			}
		})
	}
}
