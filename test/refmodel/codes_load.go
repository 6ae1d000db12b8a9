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
	byBatch := map[uint64]*pb.CodeCounts{}
	for id := range c.Takes {
		byBatch[id] = &pb.CodeCounts{}
	}

	for key, id := range c.Issued {
		n := byBatch[id]
		n.Issued++
		n.Redemptions += c.Standing(key)
		if c.usesLeft(key) == 0 {
			n.Redeemed++
		}
		if c.isRevoked(key) {
			n.Revoked++
		}
	}

	for id, n := range byBatch {
		d.addCounts(n, name)
		d.addCounts(n, name, "label", c.Takes[id].Label)
		d.addCounts(n, name, "take", id)
	}

	for request, batch := range c.latestByRequest() {
		d.add(batch.Id, name, "request", request)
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

// The first byte of a key in the table codes says what the row is about.
const (
	codeSpaceRow = iota
	codeLabelRow
	codeBatchRow
	codeRunRow
	codeUseRow
	redemptionRow
	redemptionListRow
	codeRequestRow
)

// codeRow loads a row of a key space. The counts in it go to stored.
func (l *loader) codeRow(name string, kind byte, key, value []byte, stored derived) error {
	c := l.codesOf(name)
	message := newCodeRow(kind)
	if message != nil {
		if err := proto.Unmarshal(value, message); err != nil {
			return err
		}
	}
	if (kind == codeUseRow || kind == redemptionRow) && c.Issued[l.codeAt(key)] == 0 {
		return errors.New("its code is not issued")
	}

	switch row := message.(type) {
	case *pb.CodeSpace:
		c.LastTake = row.LastTake
		c.Suspended = row.RedemptionsLost
		c.RedeemAgain = row.RedeemAgain
		c.unconfirmed = between{row.UnconfirmedAfter, row.UnconfirmedBefore}
		stored.addCounts(row.Counts, name)
	case *pb.CodeCounts:
		stored.addCounts(row, name, "label", string(key))
	case *pb.Take:
		stored.addCounts(row.Counts, name, "take", row.Id)
		row.Counts = nil
		c.Takes[binary.BigEndian.Uint64(key)] = row
	case *pb.CodeRun:
		return l.codeRun(c, key, row)
	case *pb.CodeUse:
		stored.add(row.Redemptions, "uses of", l.codeAt(key))
		if row.Revoked {
			c.Revoked[l.codeAt(key)] = true
		}
	case *pb.Redemption:
		c.put(l.codeAt(key), string(key[12:]), row)
	default:
		if kind == codeRequestRow {
			stored.add(binary.BigEndian.Uint64(value), name, "request", string(key))
			return nil
		}
		if kind != redemptionListRow {
			return errors.New("unknown row")
		}
		time, reference := binary.BigEndian.Uint64(key), string(key[20:])
		batch, label := binary.BigEndian.Uint64(value), string(value[8:])
		stored.add(1, "listed", time, l.codeAt(key[8:]), reference, batch, label)
	}
	return nil
}

// newCodeRow returns an empty message for a kind of row, or nil if its value is no message.
func newCodeRow(kind byte) proto.Message {
	return map[byte]proto.Message{
		codeSpaceRow:  &pb.CodeSpace{},
		codeLabelRow:  &pb.CodeCounts{},
		codeBatchRow:  &pb.Take{},
		codeRunRow:    &pb.CodeRun{},
		codeUseRow:    &pb.CodeUse{},
		redemptionRow: &pb.Redemption{},
	}[kind]
}

// codeRun gives the codes of a run to their take.
func (l *loader) codeRun(c *Codes, key []byte, run *pb.CodeRun) error {
	s, from := l.placeOfCode(key)
	for _, code := range s.allowedKeys(from, run.To) {
		if c.Issued[code] != 0 || c.Takes[run.Take] == nil {
			return errors.New("a code without exactly one take")
		}
		c.Issued[code] = run.Take
	}

	if s.Used(from) == nil || s.Used(run.To-1) == nil {
		return errors.New("it is not in used_keys")
	}
	return nil
}

// placeOfCode decodes the tier and the position at the start of a row's key.
func (l *loader) placeOfCode(key []byte) (*Space, uint64) {
	return l.spaceOf(uint64(binary.BigEndian.Uint32(key))), binary.BigEndian.Uint64(key[4:])
}

func (l *loader) codeAt(key []byte) string {
	s, pos := l.placeOfCode(key)
	return string(s.Perm.AppendKey(nil, pos))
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
		if g.RedeemAgain != w.RedeemAgain {
			return fmt.Errorf("%s: redeem again is %t, want %t", s.Row.Name, g.RedeemAgain, w.RedeemAgain)
		}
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
