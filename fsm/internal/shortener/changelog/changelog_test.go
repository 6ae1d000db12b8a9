package changelog

import (
	"fmt"
	"math"
	"testing"
)

func TestIDs(t *testing.T) {
	for _, id := range []ID{Through(0), Through(7), Through(math.MaxUint64), {Index: 7}, {Index: 7, N: 12}, {7, lastChange, 1}, {7, 0, math.MaxUint32}} {
		if got, ok := ParseID(id.String()); !ok || got != id {
			t.Errorf("%v became %v, %v; want %v and true", id, got, ok, id)
		}
	}
	for _, text := range []string{"", "-", "x", "7-", "-7", "+7", "07", "7-x", "7-01", "7-4294967295", "0-0", " 7", "7 ", "18446744073709551616", "7-1-1"} {
		if id, ok := ParseID(text); ok {
			t.Errorf("ParseID(%q) = %v, want no ID", text, id)
		}
	}
}

func TestMemoryIsLimited(t *testing.T) {
	log := New(4<<10, 10)
	for i := range uint64(3000) {
		index := 1 + i/100
		log.Add(index, Created, fmt.Sprint("link-", i), make([]byte, 40))
		if i%100 == 99 {
			log.EndEntry(index)
			log.Publish(index)
		}
	}
	size := 0
	for _, c := range log.chunks {
		size += cap(c.data)
	}
	if limit := 40 << 10; size > limit || size < limit/2 {
		t.Errorf("the log keeps %d bytes, want at most %d", size, limit)
	}
}
