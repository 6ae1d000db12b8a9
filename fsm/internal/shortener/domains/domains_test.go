package domains

import (
	"fmt"
	"strings"
	"testing"

	"google.golang.org/protobuf/proto"

	"github.com/kgs-cluster/kgs/fsm/internal/schema"
	"github.com/kgs-cluster/kgs/fsm/internal/txn/txntest"
	"github.com/kgs-cluster/kgs/fsm/pb"
	"github.com/kgs-cluster/kgs/store"
)

type driver struct {
	*txntest.Log
	table *Table
}

func newDriver(t *testing.T) driver {
	d := driver{Log: txntest.New(t)}
	d.table = New(&d.Tx, func(string) *pb.Result { return nil })
	d.Check(d.table.Load(d.DB))
	return d
}

func (d driver) put(want pb.Code, op *pb.PutDomain) *pb.Domain {
	return d.Expect(want, func() *pb.Result { return d.table.Put(op) }).Domain
}

func add(name string) *pb.PutDomain { return &pb.PutDomain{Name: name, Create: true} }

func TestPut(t *testing.T) {
	d := newDriver(t)
	d.put(pb.Code_INVALID, add("A.example"))
	d.put(pb.Code_DOMAIN_EXISTS, add(schema.DefaultDomain))
	d.put(pb.Code_DOMAIN_NOT_FOUND, &pb.PutDomain{Name: "a.example"})
	created := d.put(pb.Code_OK, &pb.PutDomain{
		Name:      "a.example",
		Create:    true,
		RootUrl:   new("root"),
		PausedUrl: new("paused"),
	})
	txntest.Equal(t, created.CreatedAt, d.Now)
	d.put(pb.Code_DOMAIN_EXISTS, add("a.example"))

	d.Now++
	d.put(pb.Code_INVALID, &pb.PutDomain{Name: "a.example", RootUrl: new(strings.Repeat("u", 2049))})
	row := d.put(pb.Code_OK, &pb.PutDomain{Name: "a.example", PausedUrl: new("")})
	if want := (&pb.Domain{Name: "a.example", CreatedAt: created.CreatedAt, RootUrl: "root"}); !proto.Equal(row, want) {
		t.Errorf("got %v, want %v", row, want)
	}
}

func TestTheLimitLeavesOutTheDefaultDomain(t *testing.T) {
	d := newDriver(t)
	d.put(pb.Code_OK, &pb.PutDomain{Name: schema.DefaultDomain, RootUrl: new("root")})
	d.Apply(func() {
		for i := range Max {
			txntest.Equal(t, d.table.Put(add(fmt.Sprint("d", i))).Code, pb.Code_OK)
		}
	})
	d.put(pb.Code_TOO_MANY_DOMAINS, add("a.example"))
	d.put(pb.Code_OK, &pb.PutDomain{Name: "d0"})
	d.Apply(func() { d.table.Delete("d0") })
	d.put(pb.Code_OK, add("a.example"))
}

func TestLinksAreCountedAndPreventADeletion(t *testing.T) {
	d := newDriver(t)
	d.table.Publish()
	txntest.Equal(t, d.table.Published(), nil)
	d.put(pb.Code_OK, add("b.example"))
	d.put(pb.Code_OK, add("a.example"))
	d.Apply(func() {
		for _, id := range []string{"key", "~a.example/key", "~a.example/other"} {
			d.table.CountLinks(id, 1)
			d.Tx.State.Links++
		}
		d.table.EndEntry()
		d.Tx.Put(store.Meta, schema.StateKey, d.Tx.State)
	})
	rows, err := List(d.DB)
	d.Check(err)
	counts := ""
	for _, row := range rows {
		counts += fmt.Sprintf("%s=%d ", row.Name, row.Links)
	}
	txntest.Equal(t, counts, "default=1 a.example=2 b.example=0 ")
	d.table.Publish()
	txntest.Equal(t, d.table.Published().Get("a.example").Links, 0)

	d.Check(d.table.Load(d.DB))
	for name, want := range map[string]pb.Code{
		schema.DefaultDomain: pb.Code_DOMAIN_IN_USE, "a.example": pb.Code_DOMAIN_IN_USE, "b.example": pb.Code_OK, "c.example": pb.Code_DOMAIN_NOT_FOUND,
	} {
		txntest.Equal(t, d.table.RefuseDeletion(name).GetCode(), want)
	}
}

// One entry deletes the last link of a domain, and then the domain.
func TestADeletedDomainIsNotWrittenAgain(t *testing.T) {
	d := newDriver(t)
	d.put(pb.Code_OK, add("a.example"))
	d.Apply(func() {
		d.table.CountLinks("~a.example/key", 1)
		d.table.CountLinks("~a.example/key", -1)
		d.table.Delete("a.example")
		d.table.EndEntry()
	})
	txntest.Equal(t, d.Count(store.Domains), 0)
}
