package rpc

import (
	"bufio"
	"bytes"
	"errors"
	"testing"
)

// A frame is read as it was written, and any bytes that can be read as a frame are what writing
// that frame produces.
func FuzzFrame(f *testing.F) {
	f.Add(uint64(1), byte(2), true, uint32(1000), []byte("payload"), []byte{0, 0, 0, 9})
	f.Add(uint64(1<<64-1), byte(255), false, uint32(0), []byte{}, []byte{0, 0, 0, 8, 0, 0, 0, 0, 0, 0, 0, 0, 0})
	f.Add(uint64(0), byte(0), true, uint32(1<<32-1), make([]byte, 100), []byte{2, 0, 0, 1, 0, 0, 0, 0, 0, 0, 0, 0, 0})
	f.Fuzz(func(t *testing.T, id uint64, kind byte, hasPrefix bool, prefix uint32, payload, wild []byte) {
		var wire bytes.Buffer
		write := func(f frame) []byte {
			wire.Reset()
			w := bufio.NewWriter(&wire)
			if err := errors.Join(f.writeTo(w), w.Flush()); err != nil {
				t.Fatal(err)
			}
			return wire.Bytes()
		}
		sent := write(frame{id: id, kind: kind, hasPrefix: hasPrefix, prefix: prefix, payload: payload})
		r := bufio.NewReader(bytes.NewReader(append(bytes.Clone(sent), wild...)))
		got, err := readFrame(r)
		if err != nil ||
			got.id != id ||
			got.kind != kind ||
			!bytes.HasSuffix(got.payload, payload) ||
			!bytes.Equal(write(got), sent) {
			t.Fatalf("%x became %+v, %v", sent, got, err)
		}
		for {
			left, _ := r.Peek(len(wild))
			left = bytes.Clone(left)
			got, err := readFrame(r)
			if err != nil {
				break
			}
			if sent := write(got); !bytes.HasPrefix(left, sent) {
				t.Fatalf("%x became %x", left, sent)
			}
		}
	})
}
