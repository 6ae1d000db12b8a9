package refmodel

import (
	"encoding/binary"
	"fmt"

	"google.golang.org/protobuf/proto"

	"github.com/kgs-cluster/kgs/fsm/keyspace"
	"github.com/kgs-cluster/kgs/fsm/pb"
	"github.com/kgs-cluster/kgs/store"
)

func (l *loader) spaces() error {
	row := &pb.Keyspace{}
	return each(l.rows, store.Keyspaces, row, func(_, _ []byte) error {
		perm, err := keyspace.NewPermutation(SpaceOf(row), row.PermutationKey)
		if err != nil {
			return err
		}
		l.Spaces = append(l.Spaces, newSpace(proto.CloneOf(row), perm))
		return nil
	})
}

// run returns the key space and the first position in the key of a row.
func (l *loader) run(key []byte) (s *Space, from uint64, err error) {
	id := binary.BigEndian.Uint32(key)
	s = l.spaceOf(uint64(id))
	if s == nil {
		return nil, 0, fmt.Errorf("there is no key space %d", id)
	}
	return s, binary.BigEndian.Uint64(key[len(key)-8:]), nil
}

func (l *loader) used() error {
	row := &pb.Used{}
	return each(l.rows, store.UsedKeys, row, func(key, _ []byte) error {
		s, from, err := l.run(key)
		if err != nil {
			return err
		}

		to := row.To
		if from >= to || to > s.Perm.Size() {
			return fmt.Errorf("invalid end %d of a run", to)
		}

		used := proto.CloneOf(row)
		used.To = 0
		s.rows = append(s.rows, used)
		if to <= s.Row.HighWaterMark { // above it there are only single positions, far apart
			s.rowOf.grow(to)
		}
		if filled := s.rowOf.fill(from, to, uint32(len(s.rows)-1)); filled != to-from {
			return fmt.Errorf("%d of its positions are in another row too", to-from-filled)
		}

		return nil
	})
}

// unused checks that the runs of unused_keys are exactly the generated positions that are not
// used: none of them is used, and the number is the same.
func (l *loader) unused() error {
	counts := map[*Space]uint64{}
	err := each(l.rows, store.UnusedKeys, nil, func(key, value []byte) error {
		s, from, err := l.run(key)
		if err != nil {
			return err
		}

		to := binary.BigEndian.Uint64(value)
		if from >= to || to > s.Row.HighWaterMark {
			return fmt.Errorf("a run ends at %d, but only %d positions are generated", to, s.Row.HighWaterMark)
		}
		if used := s.rowOf.count(from, to); used > 0 {
			return fmt.Errorf("%d of its positions are used", used)
		}

		counts[s] += to - from
		return nil
	})

	for _, s := range l.Spaces {
		free := s.Row.HighWaterMark - s.usedBelow(s.Row.HighWaterMark)
		if err == nil && (counts[s] != free || s.Row.Unused != free) {
			err = fmt.Errorf("%s: %d positions are generated and not used, but unused_keys contains %d and its counter is %d",
				s.Row.Name, free, counts[s], s.Row.Unused)
		}
		if used := s.usedBelow(s.Perm.Size()); err == nil && s.Row.Used != used {
			err = fmt.Errorf("%s: %d positions are used, but the counter is %d", s.Row.Name, used, s.Row.Used)
		}
	}

	return err
}

func (l *loader) quarantine() error {
	err := each(l.rows, store.Quarantine, nil, func(key, value []byte) error {
		s, from, err := l.run(key)
		if err != nil {
			return err
		}
		run := returnedRun{int64(binary.BigEndian.Uint64(key[4:])), from, binary.BigEndian.Uint64(value)}
		for pos := run.from; pos < run.to; pos++ {
			if u := s.Used(pos); u == nil || u.Purpose != pb.Purpose_RETURNED {
				return fmt.Errorf("position %d is %v", pos, u)
			}
		}
		s.returned = append(s.returned, run)
		return nil
	})

	for _, s := range l.Spaces {
		n := s.Row.Returned
		for _, run := range s.returned {
			n -= run.to - run.from
		}
		if err == nil && n != 0 {
			err = fmt.Errorf("%s: the counter of returned positions exceeds the quarantine rows by %d", s.Row.Name, int64(n))
		}
	}

	return err
}
