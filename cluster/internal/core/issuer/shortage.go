package issuer

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/kgs-cluster/kgs/cluster/internal/core/failure"
	"github.com/kgs-cluster/kgs/cluster/internal/core/keybuf"
	"github.com/kgs-cluster/kgs/fsm"
)

// shortage is the fsm.ErrKeyspaceExhausted of a key space that has too few keys and cannot grow.
type shortage struct {
	left     uint64 // the keys that the key space still has
	asked    uint64 // the keys that the caller wants
	noGrowth error  // why a key space that is set to grow cannot; otherwise nil
	comeback string // how many returned keys come back, and when; "" if none wait
}

func (s *shortage) Error() string {
	text := fmt.Sprintf("%v: %d are left, %d were asked for", fsm.ErrKeyspaceExhausted, s.left, s.asked)
	if s.noGrowth != nil {
		text += ": " + s.noGrowth.Error()
	}
	if s.comeback != "" {
		text += "; " + s.comeback
	}
	return text
}

func (s *shortage) Unwrap() error { return fsm.ErrKeyspaceExhausted }

// shortageOf turns an error of grow into a shortage if it means that the key space cannot grow. It
// returns other errors as they are.
func shortageOf(err error, left, asked uint64) error {
	switch {
	case errors.Is(err, fsm.ErrKeyspaceExhausted):
		// The key space is not set to grow.
		return &shortage{left: left, asked: asked}
	case preventsGrowth(err):
		return &shortage{left: left, asked: asked, noGrowth: err}
	}
	return err
}

// preventsGrowth reports whether err says why a key space cannot have longer keys.
func preventsGrowth(err error) bool {
	return errors.Is(err, fsm.ErrKeyspacesMeet) ||
		errors.Is(err, fsm.ErrInvalidKeyspace) ||
		errors.Is(err, failure.ErrUpgrade)
}

// restateShortage adapts a "too few keys left" error to a client that asked for count keys. The original
// error describes the buffer's failed refill, not the client's request. For example, a client that asked for
// 5 keys might otherwise read that it asked for 10,000. Other errors, and nil, are returned unchanged.
func (is *Issuer) restateShortage(err error, space string, b *keybuf.Buffer, count int) error {
	short, ok := errors.AsType[*shortage](err)
	if !ok {
		return err
	}

	return &shortage{
		left:     uint64(b.Stats().Available),
		asked:    uint64(count),
		noGrowth: short.noGrowth,
		comeback: is.comeback(space),
	}
}

// comeback describes the returned keys that wait in a key space. It returns "" if there are none,
// or if it cannot read them: the shortage is the error that the caller needs.
func (is *Issuer) comeback(space string) string {
	tiers, err := is.cfg.Machine.Lengths(space)
	if err != nil {
		return ""
	}

	back, _ := is.cfg.Machine.Comeback(tiers)
	return back.Describe(time.Now())
}

// releaseLastKeys empties the buffer for a request that needs the last keys of a key space. Such a request
// takes its keys straight from the table unused_keys, so releaseLastKeys moves the buffered keys back there.
// If the request would still have too few keys, it returns an error instead. The caller holds b.Leasing.
//
// For example, a request wants 8,000 keys, and unused_keys has 5,000. A buffer with 4,000 keys is emptied. A
// buffer with 2,000 keeps its keys, and the error says that 7,000 are left.
func (is *Issuer) releaseLastKeys(ctx context.Context, b *keybuf.Buffer, demand Demand, short *shortage) error {
	// Count again, because another caller may have emptied the buffer since.
	row, err := is.cfg.Machine.Keyspace(demand.Keyspace)
	if err != nil {
		return err
	}

	left := demand.usable(row) + uint64(b.Stats().Available)
	if left < demand.Count {
		return &shortage{
			left:     left,
			asked:    demand.Count,
			noGrowth: short.noGrowth,
			comeback: is.comeback(demand.Keyspace),
		}
	}

	// A refill would lease the released keys again before the oversize lease gets them.
	b.SuspendRefills()
	return is.releaseOpenBuffer(ctx, SpaceName(demand.Keyspace), b)
}
