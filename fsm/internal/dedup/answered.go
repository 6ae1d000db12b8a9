package dedup

import (
	"encoding/binary"
	"math"

	"google.golang.org/protobuf/proto"

	"github.com/kgs-cluster/kgs/fsm/internal/schema"
	"github.com/kgs-cluster/kgs/fsm/pb"
	"github.com/kgs-cluster/kgs/store"
)

// Answered looks up which commands are retries, without changing the state. For each command, it returns the
// stored answer that Apply would repeat at the time now (Unix milliseconds), or nil if there is none. It
// looks up a command by its idempotency key, or by its request id if it has no idempotency key.
func Answered(db *store.DB, commands []*pb.Command, now int64, isSmall IsSmall) ([]*pb.Result, error) {
	// An import asks once per row, nearly always in vain, and one lookup costs much less than a
	// view.
	if len(commands) == 1 && commands[0].Idempotency != nil && commands[0].GetChangeCode() == nil {
		if _, found, err := db.Get(store.Idempotency, []byte(commands[0].Idempotency.Key)); err == nil && !found {
			return make([]*pb.Result, 1), nil
		}
	}

	view, err := db.View()
	if err != nil {
		return nil, err
	}
	defer view.Close()

	rows := view.Cursor()
	defer rows.Close()

	state := &pb.ClusterState{}
	if err := schema.ReadRow(rows, store.Meta, schema.StateKey, state); err != nil {
		return nil, err
	}

	results := make([]*pb.Result, len(commands))
	sessions := map[uint64]map[uint64]answer{}
	for i, cmd := range commands {
		cmd = proto.CloneOf(cmd) // the answer to a creation is built in its command
		if key := cmd.Idempotency; key != nil {
			if key, err = recordKey(rows, state, cmd); err != nil {
				return nil, err
			}
			record := &pb.IdempotencyRecord{}
			err = schema.ReadRow(rows, store.Idempotency, []byte(key.Key), record)
			if err == nil && record.ExpiresAt != 0 && !isStale(cmd, record, state, now, isSmall) {
				results[i], err = recordedAnswer(cmd, record)
			}
		} else if id := cmd.Request; id != nil {
			if sessions[id.Session] == nil {
				sessions[id.Session], err = readAnswers(db, id.Session)
			}
			if k, ok := sessions[id.Session][id.Seq]; ok {
				results[i] = k.repeat(cmd)
			}
		}

		if err != nil {
			return nil, err
		}
	}

	return results, nil
}

// readAnswers returns the stored answers of a session by the numbers of their requests.
func readAnswers(db *store.DB, session uint64) (map[uint64]answer, error) {
	r, err := db.Reader() // it skips the rows of acknowledged answers
	if err != nil {
		return nil, err
	}
	defer r.Close()

	answers := map[uint64]answer{}
	return answers, schema.EachRow(r, store.Requests, requestKey(session, 0), requestKey(session, math.MaxUint64), func(key, value []byte) error {
		row := &pb.Answers{}
		if err := proto.Unmarshal(value, row); err != nil {
			return err
		}
		return eachAnswer(key, row, func(seq uint64, k answer) { answers[seq] = k })
	})
}

// eachAnswer visits the answers in a row of the requests table.
func eachAnswer(key []byte, row *pb.Answers, visit func(seq uint64, k answer)) error {
	of := &answersRow{index: binary.BigEndian.Uint64(key[8:]), term: row.Term, time: row.Time}
	if len(key) > 16 {
		of.part = key[16]
	}

	for _, a := range row.Answers {
		k := answer{row: of, key: a.Key}
		if a.Key == "" {
			k.result = &pb.Result{}
			if err := proto.Unmarshal(a.Result, k.result); err != nil {
				return err
			}
		}
		visit(a.Seq, k)
	}

	return nil
}
