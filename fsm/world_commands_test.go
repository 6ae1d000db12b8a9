package fsm

import (
	"bytes"
	"math"

	"google.golang.org/protobuf/proto"

	"github.com/kgs-cluster/kgs/fsm/keyspace"
	"github.com/kgs-cluster/kgs/fsm/pb"
)

func (w *world) operation() *pb.Command {
	if w.grown && w.chance(6, "growing") {
		return w.generateOrGrow()
	}
	if w.issuing && w.chance(2, "issuing") {
		space := pick(w, []string{digits, hex, "codes"}, "issued")
		return pick(w, []*pb.Command{generate(space, 20), lease(space, 20)}, "generate or lease")
	}
	if w.model.State.Version >= 5 && w.chance(12, "index") {
		if w.model.State.Version >= 17 && w.chance(8, "of URLs") {
			return buildIndex(urlIndex)
		}
		return cmd(&pb.BuildIndex{Index: uint32(16*w.draw(4, "scope") + w.draw(4+int(min(1, w.model.State.Version/11)), "order") + 8*w.draw(2, "revised"))})
	}
	if w.model.State.Version >= 9 && w.chance(10, "journal of visits") {
		return w.journalCommand()
	}
	if w.model.State.Version >= 6 && w.chance(12, "visits in detail") {
		return w.visitCommand()
	}
	if w.model.State.Version >= 17 && w.chance(25, "expiry of records") {
		return expireRecords(pick(w, []uint32{0, 1, 2, math.MaxUint32}, "limit"))
	}
	switch w.draw(50, "operation") {
	case 0:
		if !w.chance(4, "initialize again") {
			return requireReceipt(w.space(), !w.chance(3, "no longer"))
		}
		return cmd(testInit())
	case 1:
		return cmd(&pb.PutNode{Node: w.drawNode()})
	case 2:
		if w.chance(3, "readmit") {
			return cmd(&pb.ReadmitNode{Id: w.drawNode().Id})
		}
		return cmd(&pb.RemoveNode{Id: w.drawNode().Id, Barred: w.chance(2, "barred")})
	case 3, 4, 5:
		return w.generateOrGrow()
	case 6, 7, 8, 9, 10:
		return cmd(&pb.Lease{
			Keyspace:   w.space(),
			Count:      uint64(w.draw(40, "lease")),
			LastLength: w.chance(6, "last length"),
			Direct:     w.chance(3, "direct"),
			Owner:      w.owner(),
			HandedOut:  uint64(w.draw(30, "handed out")),
		})
	case 11, 12, 13:
		first := w.grant()
		grants := []*pb.Grant{first.Grant}
		if w.chance(3, "another grant") {
			grants = append(grants, w.grant().Grant)
		}
		op := &pb.Release{Keyspace: first.space, Grants: grants, HandedOut: uint64(w.draw(5, "handed out"))}
		if w.chance(8, "too early") || first.term < w.term && !w.chance(4, "unsaid") {
			op.Term = first.term
		}
		return cmd(op)
	case 14, 15, 16, 17, 18:
		return w.drawReturn()
	case 19, 20, 21, 22:
		return cmd(&pb.CreateLink{
			Alias:        w.key(),
			Link:         w.link(),
			FindIfExists: w.chance(3, "find"),
			Ttl:          w.ttl(),
			MaxLinks:     uint64(max(0, w.draw(6, "max links")-3)),
		})
	case 23, 24, 25, 26:
		key, space := w.key(), w.space()
		if w.chance(2, "of a lease") {
			key, space = w.leased()
		}
		op := &pb.CreateLink{TakenKey: key, Keyspace: space, Link: w.link()}
		if w.chance(3, "with a receipt") {
			g := w.grant()
			op.Receipt = w.receipt(g)
			if s := w.model.Space(g.space); s != nil && !w.chance(6, "another key") {
				op.TakenKey, op.Keyspace = w.written(s.Row, g.From), g.space
			}
		}
		return cmd(op)
	case 27, 28, 29, 30:
		g := w.grant()
		generated := &pb.GeneratedKey{Position: g.From, Lease: g.Lease}
		if s := w.model.Space(g.space); s != nil {
			generated.Key = w.written(s.Row, g.From)
			if w.chance(20, "another's key") {
				generated.Key = w.key()
			}
		}
		return cmd(&pb.CreateLink{
			Generated:    generated,
			Keyspace:     g.space,
			Link:         w.link(),
			FindIfExists: w.chance(3, "find"),
			Ttl:          w.ttl(),
		})
	case 31, 32, 33:
		op := &pb.UpdateLink{Key: w.key(), As: w.owner(), IfVersion: w.ifVersion()}
		if w.chance(2, "sets url") {
			op.Url = proto.String("https://c.example")
		}
		if op.SetTags = w.chance(2, "sets tags"); op.SetTags {
			op.Tags = w.tags()
		}
		if w.chance(6, "sets forwarding") {
			op.ForwardQuery = proto.Bool(w.chance(2, "forward query"))
		}
		w.changeRulesAndPassword(op)
		switch w.draw(8, "sets limits") {
		case 0:
			op.ExpiresAt = proto.Int64(w.time())
		case 1:
			op.NotBefore = proto.Int64(w.time())
		case 2:
			op.Ttl = proto.Int64(w.ttl())
		case 3:
			op.MaxVisits = proto.Uint64(uint64(w.draw(3, "max visits")))
		}
		return cmd(op)
	case 34, 35, 36:
		return createToken(w.tokenID(), pb.Role(w.draw(7, "role")), pick(w, []int64{0, 0, 1, minute, 60 * minute, -1, math.MaxInt64}, "ttl"))
	case 38, 39, 40, 41:
		return cmd(&pb.VisitLink{PasswordHash: w.passwordHash(), Key: w.key()})
	case 46, 47:
		add := &pb.AddVisits{Misses: uint64(w.draw(3, "misses"))}
		for range w.draw(4, "visited") {
			count := uint64(w.draw(5, "visits"))
			add.Links = append(add.Links, &pb.LinkVisits{Key: w.key(), Visits: &pb.Visits{
				Visits:    count,
				Bots:      uint64(w.draw(2, "bots")),
				Last:      w.now,
				Days:      []uint32{uint32(w.draw(5, "day"))},
				Counts:    []uint64{count},
				Referrers: pick(w, []map[string]uint64{nil, {"a.example": 1}, {"a.example": 2, "b.example": 1}, crowds[0], crowds[1]}, "referrers"),
			}})
		}
		return cmd(add)
	case 42:
		return cmd(&pb.CreateLink{FindIfExists: true, Keyspace: w.space(), Link: w.link()})
	case 37:
		return cmd(&pb.RevokeToken{Id: w.tokenID()})
	case 48:
		return cmd(&pb.SetClock{Time: w.now + pick(w, []int64{0, minute, -3 * minute}, "apart"), From: pick(w, []string{"", "", "a"}, "from")})
	case 43, 44, 45:
		if w.grown && !w.chance(8, "in the way") { // otherwise it may be sevenDigits, which prevents growth
			return cmd(&pb.CreateKeyspace{Keyspace: vouchers, Floor: pick(w, []uint64{0, 0, 10, 2000, 1 << 20}, "floor")})
		}
		return cmd(&pb.CreateKeyspace{Keyspace: pick(w, laterSpaces, "key space")})
	default:
		return cmd(&pb.DeleteLink{Key: w.key(), As: w.owner(), IfVersion: w.ifVersion()})
	}
}

func (w *world) generateOrGrow() *pb.Command {
	space := w.space()
	s := w.model.Space(space)
	count := uint64(w.draw(80, "generate"))
	switch {
	case w.grown && w.chance(12, "may grow"):
		return mayGrow(pick(w, []string{digits, "d7", hex}, "grows"), !w.chance(4, "not"))
	case w.grown && s != nil && s.Row.HighWaterMark == s.Perm.Size():
		if w.chance(3, "generate at the end") {
			break
		}
		return grow(space, s.Row.Length-uint32(w.draw(6, "of another length")/5))
	case w.grown && s != nil && s.Perm.Size() == 1_000_000 && w.chance(3, "generate much"):
		count = s.Perm.Size() - s.Row.HighWaterMark - uint64(w.draw(3, "but"))/2*10
	}
	return generate(space, count)
}

// laterSpaces are created while the world runs, or refused.
var laterSpaces = []*pb.Keyspace{
	sevenDigits, vouchers, anyCase,
	{
		Name:           "d7",
		Alphabet:       "0123456789",
		Length:         7,
		PermutationKey: bytes.Repeat([]byte{4}, 32),
		Blocklist:      []string{"1234567"},
	},
	{Name: "octal", Alphabet: "01234567", Length: 7, PermutationKey: bytes.Repeat([]byte{5}, 32)},
	{
		Name:           "codes",
		Alphabet:       keyspace.Alphabets["lowercase"],
		Length:         5,
		Prefix:         "c-",
		Check:          true,
		PermutationKey: bytes.Repeat([]byte{9}, 32),
	},
	{
		Name:           "loud",
		Alphabet:       keyspace.Alphabets["uppercase"],
		Length:         6,
		Prefix:         "C-",
		PermutationKey: bytes.Repeat([]byte{9}, 32),
	},
	{Name: digits, Alphabet: "0123456789", Length: 8, PermutationKey: bytes.Repeat([]byte{5}, 32)},
	{Name: "tiny", Alphabet: "01", Length: 8, PermutationKey: bytes.Repeat([]byte{5}, 32)},
	nil,
}
