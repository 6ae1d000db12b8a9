package certificates

import (
	"fmt"
	"testing"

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
	d.table = New(&d.Tx)
	d.Check(d.table.Load(d.DB))
	return d
}

func (d driver) change(want pb.Code, op *pb.ChangeCertificates) *Set {
	d.Expect(want, func() *pb.Result { return d.table.Change(op) })
	d.table.Publish()
	return d.table.Published()
}

func lock(holder uint64, lock *pb.LockCertificates) *pb.ChangeCertificates {
	return &pb.ChangeCertificates{Holder: holder, Change: &pb.ChangeCertificates_Lock{Lock: lock}}
}

func put(holder uint64, row *pb.Certificate) *pb.ChangeCertificates {
	return &pb.ChangeCertificates{Holder: holder, Change: &pb.ChangeCertificates_Put{Put: row}}
}

func putFile(holder uint64, path, data string) *pb.ChangeCertificates {
	return &pb.ChangeCertificates{Holder: holder, Change: &pb.ChangeCertificates_File{File: &pb.CertificateFile{Path: path, Data: []byte(data)}}}
}

func TestOnlyTheHolderChangesCertificates(t *testing.T) {
	const ok, locked = pb.Code_OK, pb.Code_CERTIFICATES_LOCKED
	d, row := newDriver(t), &pb.Certificate{Name: "a.example", Directory: "ca"}
	d.change(locked, put(0, row))
	d.change(ok, lock(1, &pb.LockCertificates{}))
	d.change(ok, lock(1, &pb.LockCertificates{}))
	before := d.change(locked, lock(2, &pb.LockCertificates{Revision: 1})) // it has missed the renewal
	txntest.Equal(t, len(d.change(ok, put(1, row)).Certificates), 1)
	txntest.Equal(t, len(before.Certificates), 0)

	d.change(ok, lock(2, &pb.LockCertificates{Revision: 2}))
	d.change(locked, put(1, row))
	d.change(locked, putFile(1, "account", "key"))
	d.change(ok, lock(2, &pb.LockCertificates{Release: true}))
	d.change(locked, lock(1, &pb.LockCertificates{})) // a late renewal
	d.change(locked, put(2, &pb.Certificate{Name: "b.example", Directory: "ca"}))
	txntest.Equal(t, d.Count(store.Certificates), 2)
}

func TestAnybodyMayAskForARetry(t *testing.T) {
	d := newDriver(t)
	d.change(pb.Code_OK, lock(1, &pb.LockCertificates{}))
	failed := d.change(pb.Code_OK, put(1, &pb.Certificate{
		Name:      "a.example",
		Directory: "ca",
		Failure:   &pb.CertificateFailure{Count: 3},
	}))
	retried := d.change(pb.Code_OK, &pb.ChangeCertificates{Change: &pb.ChangeCertificates_Retry{Retry: "a.example"}})
	txntest.Equal(t, retried.Certificates["a.example"].Failure, nil)
	txntest.Equal(t, failed.Certificates["a.example"].Failure.GetCount(), 3)
}

func TestTheTableIsBounded(t *testing.T) {
	d := newDriver(t)
	d.change(pb.Code_OK, lock(1, &pb.LockCertificates{}))
	d.change(pb.Code_INVALID, put(1, &pb.Certificate{
		Name:      "a.example",
		Directory: "ca",
		Chain:     make([]byte, maxChange),
	}))
	for i := range maxFiles + 1 {
		d.change(pb.Code_OK, putFile(1, fmt.Sprint(99-i), "data"))
	}
	client := func(n int, directory string) *pb.ChangeCertificates {
		return &pb.ChangeCertificates{Change: &pb.ChangeCertificates_Client{Client: &pb.CertificateClient{Node: fmt.Sprint(n), Directory: directory}}}
	}
	for n := range maxClients {
		d.change(pb.Code_OK, client(n, "ca"))
	}
	d.change(pb.Code_INVALID, client(maxClients, "ca"))
	d.change(pb.Code_OK, client(0, "another ca"))
	d.change(pb.Code_OK, client(1, "")) // deletes it

	d.Check(d.table.Load(d.DB))
	d.table.Publish()
	loaded := d.table.Published()
	txntest.Equal(t, len(loaded.Clients), maxClients-1)
	txntest.Equal(t, len(loaded.Files), maxFiles)
	txntest.Equal(t, loaded.Files["99"], nil) // the oldest, though the last by name
	txntest.Equal(t, loaded.Lock.Holder, 1)
}
