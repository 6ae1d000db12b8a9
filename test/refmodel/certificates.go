package refmodel

import (
	"cmp"
	"maps"
	"slices"
	"strings"

	"google.golang.org/protobuf/proto"

	"github.com/kgs-cluster/kgs/fsm/pb"
	"github.com/kgs-cluster/kgs/store"
)

// The keys of Model.Certificates start with the kind of the row.
const (
	certLock   = "\x00"
	certIssued = "\x01"
	certFile   = "\x02"
	certClient = "\x03"
)

// CertificateLock returns the lock of the certificates.
func (m *Model) CertificateLock() *pb.CertificateLock {
	lock, _ := m.Certificates[certLock].(*pb.CertificateLock)
	return lock
}

func (m *Model) changeCertificates(op *pb.ChangeCertificates) *pb.Result {
	old := m.CertificateLock()
	holds := op.Holder != 0 && op.Holder == old.GetHolder()
	client, lock, put, file := op.GetClient(), op.GetLock(), op.GetPut(), op.GetFile()
	switch {
	case !m.since(11), proto.Size(op) > 32<<10:
	case client.GetNode() != "":
		return m.setCertificateRow(certClient, client.Node, client, client.Directory != "", 256)
	case op.GetRetry() != "":
		if row, ok := m.Certificates[certIssued+op.GetRetry()].(*pb.Certificate); ok {
			row.Failure = nil
		}
		return code(pb.Code_OK)
	case !holds && (lock == nil || op.Holder == 0 || lock.Revision != old.GetRevision()):
		return code(pb.Code_CERTIFICATES_LOCKED)
	case lock != nil:
		return m.setCertificateRow(certLock, "", &pb.CertificateLock{
			Holder:   op.Holder * count(!lock.Release),
			Node:     lock.Node,
			Revision: old.GetRevision() + 1,
			Time:     m.time,
			RestedAt: cmp.Or(lock.RestedAt, old.GetRestedAt()),
		}, true, 1)
	case put.GetName() != "":
		return m.setCertificateRow(certIssued, put.Name, put, put.Directory != "", 4000)
	case file.GetPath() != "":
		if keys := m.certificateKeys(certFile); len(keys) == 64 &&
			len(file.Data) > 0 &&
			!slices.Contains(keys, certFile+file.Path) {
			written := func(key string) uint64 { return m.Certificates[key].(*pb.CertificateFile).Index }
			delete(m.Certificates, slices.MinFunc(keys, func(a, b string) int {
				return cmp.Compare(written(a), written(b))
			}))
		}
		return m.setCertificateRow(certFile, file.Path, &pb.CertificateFile{
			Path:  file.Path,
			Data:  file.Data,
			Index: m.index,
		}, len(file.Data) > 0, 64)
	}

	return code(pb.Code_INVALID)
}

func (m *Model) certificateKeys(kind string) []string {
	return slices.DeleteFunc(slices.Sorted(maps.Keys(m.Certificates)), func(key string) bool {
		return !strings.HasPrefix(key, kind)
	})
}

func (m *Model) setCertificateRow(kind, name string, row proto.Message, keep bool, limit int) *pb.Result {
	switch {
	case !keep:
		delete(m.Certificates, kind+name)
	case m.Certificates[kind+name] == nil && len(m.certificateKeys(kind)) == limit:
		return code(pb.Code_INVALID)
	default:
		m.Certificates[kind+name] = proto.Clone(row)
	}
	return code(pb.Code_OK)
}

func (l *loader) certificates() error {
	return each(l.rows, store.Certificates, nil, func(key, value []byte) error {
		row := []proto.Message{&pb.CertificateLock{}, &pb.Certificate{}, &pb.CertificateFile{}, &pb.CertificateClient{}}[key[0]]
		l.Certificates[string(key)] = row
		return proto.Unmarshal(value, row)
	})
}
