package refmodel

import (
	"encoding/binary"
	"fmt"
	"slices"

	"google.golang.org/protobuf/proto"

	"github.com/kgs-cluster/kgs/fsm/pb"
	"github.com/kgs-cluster/kgs/store"
)

// Rows gives access to the tables of a state.
type Rows interface {
	Scan(t store.Table, from, to []byte, fn func(key, value []byte) bool) error
}

// State is implemented by store.DB and store.View.
type State interface {
	Rows
	Applied() store.Applied
}

// Load reads the state from rows in the format that package schema describes. It returns an
// error if they contradict each other: a position is in both key tables or in neither, a
// counter is wrong, or an index does not match its table.
//
// If rows is a [State], the model continues after its last applied entry. Otherwise that entry
// has index and term 0.
func Load(rows Rows) (*Model, error) {
	l := loader{Model: New(), rows: rows}
	if state, ok := rows.(State); ok {
		l.Model.index, l.Model.term = state.Applied().Index, state.Applied().Term
	}

	for _, part := range []func() error{
		l.state, l.spaces, l.used, l.unused, l.skipped, l.held, l.exclusions, l.reportedKeys, l.quarantine, l.codes,
		l.links, l.domains, l.certificates, l.tags, l.urls, l.expiries, l.visits, l.timelines, l.visitJournal, l.lists, l.owners,
		l.nodes, l.tokens, l.endedTokens, l.sessions, l.records, l.staged,
	} {
		if err := part(); err != nil {
			return nil, err
		}
	}

	return l.Model, nil
}

type loader struct {
	*Model
	rows Rows
}

// each decodes the rows of a table. row is nil for tables without a message.
func each(rows Rows, t store.Table, row proto.Message, fn func(key, value []byte) error) error {
	var failed error
	err := rows.Scan(t, nil, nil, func(key, value []byte) bool {
		if row != nil {
			failed = proto.Unmarshal(value, row)
		}
		if failed == nil {
			failed = fn(key, value)
		}
		if failed != nil {
			failed = fmt.Errorf("%s, row %q: %w", t, key, failed)
		}
		return failed == nil
	})
	if err != nil {
		return err
	}

	return failed
}

func (l *loader) state() error {
	return each(l.rows, store.Meta, nil, func(key, value []byte) error {
		switch string(key) {
		case "state":
			err := proto.Unmarshal(value, l.State)
			l.State.ErasurePeriods = nil // they depend on the queues of webhooks, which the model lacks
			return err
		case "hosts":
			return proto.Unmarshal(value, l.Hosts)
		case "restores":
			return l.jobs(value)
		case "visit sources":
			return l.visitSources(value)
		case "staged":
			l.Staged = &Staged{Row: &pb.Staged{}}
			return proto.Unmarshal(value, l.Staged.Row)
		}
		return fmt.Errorf("unknown row")
	})
}

func (l *loader) staged() error {
	var parts uint64
	err := each(l.rows, store.Staging, nil, func(key, value []byte) error {
		if l.Staged == nil || binary.BigEndian.Uint64(key) != parts {
			return fmt.Errorf("it does not belong to the staged backup")
		}
		l.Staged.Data = append(l.Staged.Data, value...)
		parts++
		return nil
	})
	if err == nil && l.Staged != nil && l.Staged.Row.Parts != parts {
		err = fmt.Errorf("%d parts are staged, but their row says %d", parts, l.Staged.Row.Parts)
	}

	return err
}

func (l *loader) nodes() error {
	row := &pb.Node{}
	return each(l.rows, store.Nodes, row, func(key, _ []byte) error {
		l.Nodes[string(key)] = proto.CloneOf(row)
		return nil
	})
}

func (l *loader) tokens() error {
	row := &pb.Token{}
	return each(l.rows, store.Tokens, row, func(key, _ []byte) error {
		l.Tokens[string(key)] = proto.CloneOf(row)
		return nil
	})
}

func (l *loader) sessions() error {
	row, answers := &pb.Session{}, &pb.Answers{}
	err := each(l.rows, store.Sessions, row, func(key, _ []byte) error {
		l.Sessions[binary.BigEndian.Uint64(key)] = newSession(proto.CloneOf(row))
		return nil
	})
	if err != nil {
		return err
	}

	return each(l.rows, store.Requests, answers, func(key, _ []byte) error {
		s := l.Sessions[binary.BigEndian.Uint64(key)]
		if s == nil {
			return fmt.Errorf("answers without their session")
		}

		open := false
		for _, a := range answers.Answers {
			result := &pb.Result{
				Index: binary.BigEndian.Uint64(key[8:]),
				Term:  answers.Term,
				Key:   a.Key,
				Link:  &pb.Link{CreatedAt: answers.Time},
			}

			switch {
			case a.Seq < s.Row.Answered: // its row still contains other answers
				continue
			case a.Key != "":
				s.Created[a.Seq] = result
			default:
				result = &pb.Result{}
				if proto.Unmarshal(a.Result, result) != nil {
					return fmt.Errorf("answer %d is not a valid result", a.Seq)
				}
				s.Results[a.Seq] = withoutText(result)
			}

			open = true
		}

		if !open {
			return fmt.Errorf("the row of requests of log index %d has only acknowledged answers", binary.BigEndian.Uint64(key[8:]))
		}
		return nil
	})
}

func (l *loader) records() error {
	row := &pb.IdempotencyRecord{}
	var expiring []expiry
	err := each(l.rows, store.Idempotency, row, func(key, _ []byte) error {
		result := &pb.Result{}
		if err := proto.Unmarshal(row.Result, result); err != nil {
			return err
		}
		l.addRecord(string(key), &Record{string(row.Fingerprint), withoutText(result), row.Session, row.Seq, row.ExpiresAt})
		return nil
	})
	if err != nil {
		return err
	}

	err = each(l.rows, store.IdempotencyExpiry, nil, func(key, _ []byte) error {
		expiring = append(expiring, expiry{int64(binary.BigEndian.Uint64(key)), string(key[8:])})
		return nil
	})
	if err == nil && !slices.Equal(expiring, l.expiring) {
		err = fmt.Errorf("idempotency_expiry does not match idempotency")
	}
	if err == nil && l.State.IdempotencyRecords != uint64(len(l.Records)) {
		err = fmt.Errorf("%d idempotency records, but the counter is %d", len(l.Records), l.State.IdempotencyRecords)
	}

	return err
}

// withoutText removes the text from a result, because the model's results have none.
func withoutText(r *pb.Result) *pb.Result {
	r.Detail = ""
	return r
}
