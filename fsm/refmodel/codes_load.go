package refmodel

import (
	"encoding/binary"
	"errors"
	"fmt"
	"maps"

	"google.golang.org/protobuf/proto"

	"github.com/kgs-cluster/kgs/fsm/pb"
	"github.com/kgs-cluster/kgs/store"
)

// derived maps what a number counts to that number. The rows of counts and the list by time
// must hold what follows from the other rows.
type derived map[string]uint64

func (d derived) add(n uint64, what ...any) {
	if n > 0 {
		d[fmt.Sprintf("%q", fmt.Sprintln(what...))] += n
	}
}

func (d derived) addCounts(c *pb.CodeCounts, of ...any) {
	d.add(c.GetIssued(), of, "issued")
	d.add(c.GetRedeemed(), of, "redeemed")
	d.add(c.GetRedemptions(), of, "redemptions")
	d.add(c.GetRevoked(), of, "revoked")
}

func (c *Codes) derive(name string, d derived) {
	byTake := map[uint64]*pb.CodeCounts{}
	for id := range c.Takes {
		byTake[id] = &pb.CodeCounts{}
	}

	for key, id := range c.Issued {
		n := byTake[id]
		n.Issued++
		n.Redemptions += c.Standing(key)
		if c.usesLeft(key) == 0 {
			n.Redeemed++
		}
		if c.isRevoked(key) {
			n.Revoked++
		}
	}

	for id, n := range byTake {
		d.addCounts(n, name)
		d.addCounts(n, name, "label", c.Takes[id].Label)
		d.addCounts(n, name, "take", id)
	}

	for key, all := range c.Redemptions {
		d.add(c.Standing(key), "uses of", key)
		for reference, r := range all {
			if r.Time != 0 {
				d.add(1, "listed", r.Time, key, reference, c.Issued[key], c.Takes[c.Issued[key]].Label)
			}
		}
	}
}

// codes reads the table in the format that package codes describes.
func (l *loader) codes() error {
	stored, want := derived{}, derived{}
	err := each(l.rows, store.Codes, nil, func(key, value []byte) error {
		s := l.spaceOf(uint64(binary.BigEndian.Uint32(key[1:])))
		if s == nil || !s.Row.Redeemable || l.Lengths(s.Row.Name)[0] != s {
			return errors.New("it is of no redeemable key space")
		}
		return l.codeRow(s.Row.Name, key[0], key[5:], value, stored)
	})
	if err != nil {
		return err
	}

	for name, c := range l.Codes {
		c.derive(name, want)
	}
	return diffMaps("in the table codes,", stored, want)
}

func (l *loader) codeRow(name string, kind byte, key, value []byte, stored derived) error {
	c := l.codesOf(name)
	place := func(key []byte) (*Space, uint64) {
		return l.spaceOf(uint64(binary.BigEndian.Uint32(key))), binary.BigEndian.Uint64(key[4:])
	}
	codeAt := func(key []byte) string {
		s, pos := place(key)
		return string(s.Perm.AppendKey(nil, pos))
	}
	space, label, take, run, use, r := &pb.CodeSpace{}, &pb.CodeCounts{}, &pb.Take{}, &pb.CodeRun{}, &pb.CodeUse{}, &pb.Redemption{}
	if rows := []proto.Message{space, label, take, run, use, r}; int(kind) < len(rows) {
		if err := proto.Unmarshal(value, rows[kind]); err != nil {
			return err
		}
	}

	if (kind == 4 || kind == 5) && c.Issued[codeAt(key)] == 0 {
		return errors.New("its code is not issued")
	}

	switch kind {
	case 0:
		c.LastTake, c.Suspended = space.LastTake, space.RedemptionsLost
		c.unconfirmed = between{space.UnconfirmedAfter, space.UnconfirmedBefore}
		stored.addCounts(space.Counts, name)
	case 1:
		stored.addCounts(label, name, "label", string(key))
	case 2:
		stored.addCounts(take.Counts, name, "take", take.Id)
		c.Takes[binary.BigEndian.Uint64(key)], take.Counts = take, nil
	case 3:
		s, from := place(key)
		for _, code := range s.allowedKeys(from, run.To) {
			if c.Issued[code] != 0 || c.Takes[run.Take] == nil {
				return errors.New("a code without exactly one take")
			}
			c.Issued[code] = run.Take
		}
		if s.Used(from) == nil || s.Used(run.To-1) == nil {
			return errors.New("it is not in used_keys")
		}
	case 4:
		stored.add(use.Redemptions, "uses of", codeAt(key))
		if use.Revoked {
			c.Revoked[codeAt(key)] = true
		}
	case 5:
		c.put(codeAt(key), string(key[12:]), r)
	case 6:
		stored.add(1, "listed", binary.BigEndian.Uint64(key), codeAt(key[8:]), string(key[20:]), binary.BigEndian.Uint64(value), string(value[8:]))
	default:
		return errors.New("unknown row")
	}

	return nil
}

func diffMaps[K, V comparable](what string, got, want map[K]V) error {
	for _, keys := range []map[K]V{got, want} {
		for key := range keys {
			if got[key] != want[key] {
				return fmt.Errorf("%s %v: %v, want %v", what, key, got[key], want[key])
			}
		}
	}
	return nil
}

func diffCodes(got, want *Model) error {
	for _, s := range want.Spaces {
		if !s.Row.Redeemable {
			continue
		}

		g, w := got.codesOf(s.Row.Name), want.codesOf(s.Row.Name)
		if g.LastTake != w.LastTake || g.Suspended != w.Suspended {
			return fmt.Errorf("%s: last take %d, suspended %t, want %d, %t", s.Row.Name, g.LastTake, g.Suspended, w.LastTake, w.Suspended)
		}
		if g.unconfirmed != w.unconfirmed {
			return fmt.Errorf("%s: unconfirmed %+v, want %+v", s.Row.Name, g.unconfirmed, w.unconfirmed)
		}

		err := errors.Join(diffRows("take", g.Takes, w.Takes), diffMaps("take of", g.Issued, w.Issued), diffMaps("revoked", g.Revoked, w.Revoked))
		keys := maps.Clone(g.Redemptions)
		maps.Copy(keys, w.Redemptions)
		for key := range keys {
			err = errors.Join(err, diffRows("redemption of "+key, g.Redemptions[key], w.Redemptions[key]))
		}

		if err != nil {
			return err
		}
	}
	return nil
}
