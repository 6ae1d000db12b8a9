package fsm

import (
	"bytes"
	"fmt"
	"testing"

	"github.com/kgs-cluster/kgs/fsm/pb"
)

func lockCertificates(holder uint64, lock *pb.LockCertificates) *pb.Command {
	return cmd(&pb.ChangeCertificates{Holder: holder, Change: &pb.ChangeCertificates_Lock{Lock: lock}})
}

func putCertificate(holder uint64, row *pb.Certificate) *pb.Command {
	return cmd(&pb.ChangeCertificates{Holder: holder, Change: &pb.ChangeCertificates_Put{Put: row}})
}

func putCertificateFile(holder uint64, path, data string) *pb.Command {
	return cmd(&pb.ChangeCertificates{Holder: holder, Change: &pb.ChangeCertificates_File{File: &pb.CertificateFile{Path: path, Data: []byte(data)}}})
}

func putCertificateClient(node, directory string) *pb.Command {
	return cmd(&pb.ChangeCertificates{Change: &pb.ChangeCertificates_Client{Client: &pb.CertificateClient{Node: node, Directory: directory}}})
}

// certificateCommand returns a random change of certificates, mostly by the holder of the lock.
func (w *world) certificateCommand() *pb.Command {
	lock := w.model.CertificateLock()
	holder := lock.GetHolder()
	if holder == 0 || w.chance(4, "another holder") {
		holder = uint64(w.draw(4, "holder"))
	}
	name, directory := pick(w, []string{"a.example", "a.example", "b.example", ""}, "host"), pick(w, []string{"ca", "ca", ""}, "directory")
	switch kind := w.draw(6, "change"); {
	case kind == 0:
		return putCertificateClient(name, directory)
	case kind == 1:
		return cmd(&pb.ChangeCertificates{Change: &pb.ChangeCertificates_Retry{Retry: name}})
	case kind == 2 || lock.GetHolder() == 0:
		return lockCertificates(holder, &pb.LockCertificates{Node: name, Revision: lock.GetRevision() + uint64(w.draw(4, "revision")/3),
			Release: w.chance(4, "release"), RestedAt: int64(w.draw(3, "rested"))})
	case kind == 3:
		return putCertificateFile(holder, name, directory)
	}
	return putCertificate(holder, &pb.Certificate{Name: name, Directory: directory, Failure: pick(w, []*pb.CertificateFailure{nil, {Count: 1}}, "failure")})
}

func TestOnlyTheHolderChangesCertificates(t *testing.T) {
	d := newDriver(t)
	row := &pb.Certificate{Name: "a.example", Directory: "ca"}
	d.refused(pb.Code_CERTIFICATES_LOCKED, putCertificate(0, row))
	d.ok(lockCertificates(1, &pb.LockCertificates{}))
	d.ok(lockCertificates(1, &pb.LockCertificates{}))
	d.refused(pb.Code_CERTIFICATES_LOCKED, lockCertificates(2, &pb.LockCertificates{Revision: 1})) // it has missed the renewal
	before := d.m.Certificates()
	d.ok(putCertificate(1, row))
	equal(t, len(before.Certificates), 0)

	d.ok(lockCertificates(2, &pb.LockCertificates{Revision: 2}))
	d.refused(pb.Code_CERTIFICATES_LOCKED, putCertificate(1, row))
	d.refused(pb.Code_CERTIFICATES_LOCKED, putCertificateFile(1, "account", "key"))
	d.ok(lockCertificates(2, &pb.LockCertificates{Release: true}))
	d.refused(pb.Code_CERTIFICATES_LOCKED, lockCertificates(1, &pb.LockCertificates{})) // a late renewal
	d.refused(pb.Code_CERTIFICATES_LOCKED, putCertificate(2, row))
}

func TestCertificatesAreBoundedAndInNoBackup(t *testing.T) {
	d := newDriver(t)
	d.ok(lockCertificates(1, &pb.LockCertificates{}))
	d.refused(pb.Code_INVALID, putCertificate(1, &pb.Certificate{Name: "a.example", Directory: "ca", Chain: make([]byte, 32<<10)}))
	for i := range 65 {
		d.ok(putCertificateFile(1, fmt.Sprint(99-i), "very secret"))
	}
	d.ok(putCertificate(1, &pb.Certificate{Name: "a.example", Directory: "ca", PrivateKey: []byte("very secret")}))
	equal(t, bytes.Contains(d.backup(), []byte("very secret")), false)

	loaded := must(New(d.m.db)).Certificates()
	equal(t, len(loaded.Files), 64)
	equal(t, loaded.Files["99"] == nil, true)
	equal(t, string(loaded.Certificates["a.example"].PrivateKey), "very secret")
	equal(t, loaded.Lock.Holder, uint64(1))
}
