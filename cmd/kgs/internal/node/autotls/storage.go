package autotls

import (
	"context"
	"errors"
	"io/fs"
	"slices"

	"github.com/caddyserver/certmagic"

	"github.com/kgs-cluster/kgs/fsm/pb"
)

// storage implements certmagic's Storage on top of the replicated state. A storage is usable only while this node holds
// the cluster-wide lock for ordering certificates (see lease).
//
// Reads use the node's own copy of the state. That copy is current, because only the lock's holder writes, and this
// node has applied the writes of earlier holders. Writes ignore the caller's context, and are canceled when the node
// loses the lock.
type storage struct{ lease *lease }

// Lock has nothing to do: the lease excludes all other nodes, and the holder orders one
// certificate at a time.
func (s *storage) Lock(context.Context, string) error   { return s.lease.ctx.Err() }
func (s *storage) Unlock(context.Context, string) error { return nil }

func (s *storage) Store(_ context.Context, path string, data []byte) error {
	return s.lease.write(&pb.ChangeCertificates{Change: &pb.ChangeCertificates_File{File: &pb.CertificateFile{Path: path, Data: data}}})
}

func (s *storage) Delete(ctx context.Context, path string) error { return s.Store(ctx, path, nil) }

func (s *storage) Load(_ context.Context, path string) ([]byte, error) {
	file := s.lease.m.state.Certificates().Files[path]
	if file == nil {
		return nil, fs.ErrNotExist
	}
	return slices.Clone(file.Data), nil
}

func (s *storage) Exists(ctx context.Context, path string) bool {
	_, err := s.Load(ctx, path)
	return err == nil
}

// An issuer calls List and Stat only to find an account if it has no e-mail address.

func (s *storage) List(context.Context, string, bool) ([]string, error) {
	return nil, errors.ErrUnsupported
}

func (s *storage) Stat(context.Context, string) (certmagic.KeyInfo, error) {
	return certmagic.KeyInfo{}, errors.ErrUnsupported
}
