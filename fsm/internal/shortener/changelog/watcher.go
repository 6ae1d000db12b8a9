package changelog

import (
	"encoding/binary"
	"errors"
	"fmt"

	"google.golang.org/protobuf/proto"

	"github.com/kgs-cluster/kgs/fsm/pb"
)

// Watcher reads the changes of links in order. It is not safe for concurrent use.
type Watcher struct {
	log   *Log
	after ID
	chunk uint64 // number of the chunk to read next
	at    int    // offset in it
}

// Watch returns a Watcher that reads the changes to links, exactly once each and in log order. The caller passes the
// ID of the last change that it has seen. With the zero ID, the Watcher starts at the next change.
//
// Watch returns ErrGone if this node lacks some of the requested changes. A node keeps only the latest
// changes, and none from before it started or before its state was replaced.
func (c *Log) Watch(after ID) (*Watcher, error) {
	c.mu.Lock()
	defer c.mu.Unlock()

	if after == (ID{}) {
		after = Through(c.upto)
	}
	if after.Log != 0 && after.Log != c.logID {
		return nil, fmt.Errorf("%w; %s belongs to another log: the cluster has since been recovered or restored from a backup", ErrGone, after)
	}
	if after.Compare(c.floor) < 0 {
		return nil, c.gone(after)
	}

	after.Log = c.logID
	return &Watcher{log: c, after: after, chunk: c.first}, nil
}

func (c *Log) gone(after ID) error {
	return fmt.Errorf("%w; changes after %s were requested, this node has those after %s", ErrGone, after, c.floor)
}

// After returns the ID up to which Next has returned all changes.
func (w *Watcher) After() ID { return w.after }

// Next returns the next changes. If there are none yet, it returns a channel that is closed
// when there are. It returns ErrGone if the next changes have been dropped.
func (w *Watcher) Next() (changes []Change, more <-chan struct{}, err error) {
	for {
		data, more, err := w.take()
		if err != nil || more != nil {
			return nil, more, err
		}

		for len(data) > 0 {
			var next Change
			if next, data, err = w.decode(data); err != nil {
				return nil, nil, err
			}
			if next.Kind != 0 {
				changes, w.after = append(changes, next), next.ID
			}
		}

		if len(changes) > 0 {
			return changes, nil, nil
		}
	}
}

// take returns the unread part of the next chunk with new changes, or a channel to wait on.
func (w *Watcher) take() (data []byte, more <-chan struct{}, err error) {
	c := w.log
	c.mu.Lock()
	defer c.mu.Unlock()

	if w.after.Log == 0 { // the cluster has switched to command set 3 since the watch started
		w.after.Log = c.logID
	}

	if w.chunk < c.first {
		if w.after.Compare(c.floor) < 0 {
			return nil, nil, c.gone(w.after)
		}
		w.chunk, w.at = c.first, 0
	}

	for ; w.chunk < c.first+uint64(len(c.chunks)); w.chunk, w.at = w.chunk+1, 0 {
		next := c.chunks[w.chunk-c.first]
		data = next.data[w.at:]
		if len(data) > 0 && w.after.Compare(next.last) < 0 {
			w.at = len(next.data)
			return data, nil, nil
		}
		if w.chunk+1 == c.first+uint64(len(c.chunks)) {
			break // the last chunk may still grow
		}
	}

	if w.after.Compare(Through(c.upto)) < 0 {
		w.after.Index, w.after.N = c.upto, lastChange
	}
	if c.moved == nil {
		c.moved = make(chan struct{})
	}
	return nil, c.moved, nil
}

// decode reads the first change of data. The result has no kind if the change is not after w.after.
func (w *Watcher) decode(data []byte) (c Change, rest []byte, err error) {
	head := data[0]
	data = data[1:]
	number := func() uint64 {
		n, size := binary.Uvarint(data)
		data = data[size:]
		return n
	}

	text := func() []byte {
		n := number()
		t := data[:n]
		data = data[n:]
		return t
	}

	c.ID = ID{number(), uint32(number()), w.after.Log}
	if head&lastOfEntry != 0 {
		c.ID.N = lastChange
	}

	key, row := text(), text()
	if c.ID.Compare(w.after) <= 0 {
		return c, data, nil
	}

	c.Kind, c.Key = Kind(head&^lastOfEntry), string(key)
	if c.Kind != Deleted {
		c.Link = &pb.Link{}
		err = proto.Unmarshal(row, c.Link)
	}
	return c, data, err
}

// ErrGone means that this node no longer has all of the requested changes.
var ErrGone = errors.New("these changes are no longer available at this node: try another node, or list the links and watch from the X-Kgs-Index of the first page")
