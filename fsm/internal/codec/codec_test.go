package codec

import (
	"bytes"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protoreflect"

	"github.com/kgs-cluster/kgs/fsm/pb"
)

// fill sets one in n fields of a message. It follows the schema, so it also sets fields that are added later.
func fill(r *rand.Rand, m protoreflect.Message, n int) {
	fields := m.Descriptor().Fields()
	for i := range fields.Len() {
		switch f := fields.Get(i); {
		case r.IntN(n) > 0 || f.IsMap():
		case f.IsList():
			list := m.Mutable(f).List()
			for range r.IntN(3) {
				list.Append(random(r, f, list.NewElement(), n))
			}
		default:
			m.Set(f, random(r, f, m.NewField(f), n))
		}
	}
	if r.IntN(10*n) == 0 {
		m.SetUnknown([]byte{0xf8, 0x7f, 1})
	}
}

func random(r *rand.Rand, f protoreflect.FieldDescriptor, empty protoreflect.Value, n int) protoreflect.Value {
	number := r.Uint64() >> (8 * r.IntN(9))
	text := strings.Repeat([]string{"a", "ü", "\x00", "/"}[r.IntN(4)], []int{0, 1, 6, 200}[r.IntN(4)])
	switch empty.Interface().(type) {
	case bool:
		return protoreflect.ValueOf(number&1 == 1)
	case int32:
		return protoreflect.ValueOf(int32(number))
	case uint32:
		return protoreflect.ValueOf(uint32(number))
	case int64:
		return protoreflect.ValueOf(int64(number))
	case uint64:
		return protoreflect.ValueOf(number)
	case string:
		return protoreflect.ValueOf(text)
	case []byte:
		return protoreflect.ValueOf([]byte(text))
	}
	if f.Message() != nil {
		fill(r, empty.Message(), n)
	}
	return empty
}

// randomEntry returns an entry whose commands are mostly creations.
func randomEntry(t testing.TB, r *rand.Rand) []byte {
	entry := &pb.Entry{}
	fill(r, entry.ProtoReflect(), 3)
	for range r.IntN(4) {
		cmd, create := &pb.Command{}, &pb.CreateLink{Link: &pb.Link{}}
		fill(r, cmd.ProtoReflect(), 3)
		fill(r, create.Link.ProtoReflect(), 6)
		fill(r, create.ProtoReflect(), 4)
		cmd.Op = &pb.Command_CreateLink{CreateLink: create}
		if r.IntN(4) == 0 {
			change := &pb.ChangeCode{}
			fill(r, change.ProtoReflect(), 2)
			cmd.Op = &pb.Command_ChangeCode{ChangeCode: change}
		}
		entry.Commands = append(entry.Commands, cmd)
	}
	data, err := proto.Marshal(entry)
	if err != nil {
		t.Fatal(err)
	}
	return data
}

func decodesLikeProto(t *testing.T, data []byte) {
	t.Helper()
	var got, want pb.Entry
	input := slices.Clone(data)
	err, wantErr := DecodeEntry(input, &got), proto.Unmarshal(data, &want)
	clear(input) // the entry must not refer to it
	if (err == nil) != (wantErr == nil) || err == nil && !proto.Equal(&got, &want) {
		t.Fatalf("%x:\n got %v, %v\nwant %v, %v", data, &got, err, &want, wantErr)
	}
}

func TestDecodeEntry(t *testing.T) {
	r := rand.New(rand.NewPCG(1, 2))
	for range 5000 {
		data := randomEntry(t, r)
		decodesLikeProto(t, data)
		if len(data) > 0 {
			decodesLikeProto(t, data[:r.IntN(len(data))])
			data[r.IntN(len(data))] ^= 1 << r.IntN(8)
			decodesLikeProto(t, data)
		}
	}
}

func FuzzDecodeEntry(f *testing.F) {
	r := rand.New(rand.NewPCG(3, 4))
	for range 20 {
		f.Add(randomEntry(f, r))
	}
	f.Fuzz(decodesLikeProto)
}

func TestAUsualCreationNeedsNoProto(t *testing.T) {
	cmd := &pb.Command{
		Request:     &pb.RequestID{Session: 1, Seq: 2, Answered: 1},
		Idempotency: &pb.IdempotencyKey{Key: "batch#1", Fingerprint: []byte{1, 2}},
		Token:       "id",
		Op: &pb.Command_CreateLink{CreateLink: &pb.CreateLink{
			Keyspace:   "default",
			Generated:  &pb.GeneratedKey{Key: "aZ3kQ9", Position: 7, Lease: 3},
			BufferedTo: 9,
			History:    &pb.LinkHistory{CreatedAt: 1, TotalVisits: 2},
			Link:       &pb.Link{Url: "https://example.com/", Redirect: 302, Owner: "ann", Title: "Example", Tags: []string{"a", "b"}},
		}},
	}
	data, _ := proto.Marshal(cmd)
	if got := decodeCreation(data); !proto.Equal(got, cmd) {
		t.Errorf("got %v, want %v", got, cmd)
	}
}

func TestAppendLink(t *testing.T) {
	r := rand.New(rand.NewPCG(5, 6))
	for range 5000 {
		link := &pb.Link{}
		fill(r, link.ProtoReflect(), 2)
		want, _ := proto.MarshalOptions{Deterministic: true}.MarshalAppend([]byte("before"), link)
		if got, err := AppendLink([]byte("before"), link); err != nil || !bytes.Equal(got, want) {
			t.Fatalf("%v:\n got %x, %v\nwant %x", link, got, err, want)
		}
	}
}
