package refmodel

import (
	"cmp"
	"crypto/sha256"
	"encoding/binary"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/cespare/xxhash/v2"
	"google.golang.org/protobuf/proto"

	"github.com/kgs-cluster/kgs/fsm/pb"
	"github.com/kgs-cluster/kgs/store"
)

func (l *loader) links() error {
	row := &pb.Link{}
	var count uint64
	err := each(l.rows, store.Links, row, func(key, _ []byte) error {
		l.Links[string(key)] = proto.CloneOf(row)
		if row.DeletedAt == 0 {
			count++
		}
		return nil
	})
	if err == nil && count != l.State.Links {
		err = fmt.Errorf("%d links, but the counter is %d", count, l.State.Links)
	}

	return err
}

func (l *loader) tags() error {
	return l.index(store.LinkTags, func(key string, link *pb.Link) (rows []string) {
		for _, tag := range link.Tags {
			rows = append(rows, tag+"\x00"+key)
		}
		return rows
	})
}

func (l *loader) visits() error {
	row := &pb.Visits{}
	return each(l.rows, store.LinkVisits, row, func(key, _ []byte) error {
		if link := l.Links[string(key)]; !isMisses(string(key)) && (link == nil || link.DeletedAt != 0) {
			return fmt.Errorf("the link does not exist")
		}
		l.Visits[string(key)] = proto.CloneOf(row)
		return nil
	})
}

func (l *loader) owners() error {
	want := l.owned()
	row := &pb.Owner{}
	err := each(l.rows, store.Owners, row, func(key, _ []byte) error {
		if want[string(key)] != row.Links {
			return fmt.Errorf("the row says %d links, but there are %d", row.Links, want[string(key)])
		}
		delete(want, string(key))
		return nil
	})

	for owner := range want {
		if err == nil {
			err = fmt.Errorf("owners lacks %q", owner)
		}
	}
	return err
}

func (l *loader) urls() error {
	stored := map[string]bool{}
	if err := each(l.rows, store.LinkURLs, nil, func(row, _ []byte) error {
		stored[string(row)] = true
		return nil
	}); err != nil {
		return err
	}

	return l.index(store.LinkURLs, func(key string, link *pb.Link) []string {
		s, hash := l.State, sha256.Sum256([]byte(link.Url))
		if link.DeletedAt != 0 || s.Version >= 2 && !s.UrlsIndexed {
			return nil
		}

		either := []string{string(hash[:8]) + key} // the form of command set 2, that of command set 3, or both
		if s.Version >= 3 {
			either = append(either, string(hash[:8])+likeness(key, link)+key)
		}

		rows := slices.DeleteFunc(slices.Clone(either), func(row string) bool { return !stored[row] })
		if len(rows) == 0 && (s.Version < 2 || s.IndexUrlsFrom == "" || key < s.IndexUrlsFrom) {
			return either[:1] // otherwise, the row exists only if the link was created or changed since the index was created
		}
		return rows
	})
}

// likeness returns the fingerprint of a link in link_urls.
func likeness(id string, link *pb.Link) string {
	var numbers []byte
	for _, n := range []uint64{uint64(cmp.Or(link.Redirect, 302))*4 + count(link.ForwardQuery) + 2*count(link.MaxVisits != 0 && link.Visits >= link.MaxVisits),
		uint64(link.ExpiresAt), uint64(link.NotBefore), link.MaxVisits} {
		numbers = binary.AppendUvarint(numbers, n)
	}

	domain, _ := splitID(id)
	numbers = append(numbers, domain...)
	if link.PasswordHash != "" {
		numbers = append(numbers, 1)
	}
	if link.Paused {
		numbers = append(numbers, 2)
	}

	for _, r := range link.Rules {
		numbers = append(numbers, strings.Join(slices.Concat([]string{r.Url, r.Device}, r.Languages, r.Countries, r.Query), "\x00")+"\x00"...)
		numbers = binary.AppendVarint(binary.AppendVarint(numbers, r.From), r.Before)
	}

	hash := binary.BigEndian.AppendUint32(nil, uint32(xxhash.Sum64String(link.Owner+"\x00"+string(numbers))))
	hash[0] |= 1 << 7
	if len(link.Tags) == 0 {
		return string(hash) + "\x00\x00"
	}

	set := map[string]bool{}
	for _, tag := range link.Tags {
		set[tag] = true
	}

	tags := strings.Join(slices.Sorted(maps.Keys(set)), "\x00")
	return string(binary.BigEndian.AppendUint16(hash, uint16(xxhash.Sum64String(tags))))
}

func count(is bool) uint64 {
	if is {
		return 1
	}
	return 0
}

func (l *loader) expiries() error {
	return l.index(store.LinkExpiry, func(key string, link *pb.Link) []string {
		if link.DeletedAt != 0 || link.ExpiresAt == 0 {
			return nil
		}
		return []string{string(binary.BigEndian.AppendUint64(nil, uint64(link.ExpiresAt))) + key}
	})
}

// index checks that a table contains exactly the rows that follow from the links.
func (l *loader) index(t store.Table, rows func(key string, link *pb.Link) []string) error {
	want := map[string]bool{}
	for key, link := range l.Links {
		for _, row := range rows(key, link) {
			want[row] = true
		}
	}

	err := each(l.rows, t, nil, func(key, _ []byte) error {
		if !want[string(key)] {
			return fmt.Errorf("no link has this row")
		}
		delete(want, string(key))
		return nil
	})

	for row := range want {
		if err == nil {
			err = fmt.Errorf("%s lacks %q", t, row)
		}
	}
	return err
}
