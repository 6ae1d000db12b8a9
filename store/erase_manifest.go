package store

import (
	"context"
	"encoding/binary"
	"errors"

	"github.com/cockroachdb/pebble/v2"
)

// This file makes Pebble replace its manifest. The manifest is a log of all files that Pebble has created, with the
// first and the last key of each. Such a key can contain a tag that is long deleted.
//
// Pebble has no call for that. It begins a new manifest once the current one has reached manifestBytes, and has more
// changes than there are files. So the store adds that many filler files with long keys, and removes them again. The
// fillers lie beyond all tables and contain only deletions, so no reader sees them, even if a crash leaves them behind.

const (
	// fillerPrefix begins the keys of filler files. No table has this number.
	fillerPrefix = 0xff
	// newManifests is how many manifests an erasure begins, because Pebble keeps the previous one.
	newManifests = 2
	// maxFillings allows for changes that Pebble makes at the same time.
	maxFillings = 4 * newManifests
)

// replaceManifests makes Pebble delete the manifests that exist now.
func (e *erasure) replaceManifests(ctx context.Context) error {
	wanted := e.s.manifests.Load() + newManifests
	for range maxFillings {
		if err := e.check(ctx); err != nil {
			return err
		}
		if err := e.fillManifest(); err != nil || e.s.manifests.Load() >= wanted {
			return err
		}
	}
	return errors.New("store: Pebble does not replace its manifest")
}

// fillManifest adds filler files to the state, and removes them.
func (e *erasure) fillManifest() error {
	files, err := e.tables()
	if err != nil {
		return err
	}

	// Like any unused state directory, this one is removed by the next Open.
	fsys, dir := e.db.opts.FS, e.db.newStateDir()
	if err := fsys.MkdirAll(dir, 0o755); err != nil {
		return err
	}

	fillers, err := e.writeFillers(dir, len(files)+1)
	if err == nil {
		err = e.s.guard(func() error {
			pdb, ctx := asDB(e.s.pdb), context.Background()
			if err := pdb.Ingest(ctx, fillers); err != nil {
				return err
			}
			return pdb.Excise(ctx, pebble.KeyRange{Start: []byte{fillerPrefix}, End: []byte{fillerPrefix, 0xff}})
		})
	}
	return errors.Join(err, fsys.RemoveAll(dir))
}

// writeFillers writes files whose keys together fill a manifest, and returns their paths.
func (e *erasure) writeFillers(dir string, count int) ([]string, error) {
	w := &tableWriter{fs: e.db.opts.FS, dir: dir, opts: tableOptions()}
	padding := make([]byte, manifestBytes/count/2) // the manifest has each key twice, as the first and the last
	for i := range count {
		key := binary.BigEndian.AppendUint32([]byte{fillerPrefix}, uint32(i))
		if err := w.begin(); err != nil {
			return nil, err
		}
		if err := errors.Join(w.w.Delete(append(key, padding...)), w.finish()); err != nil {
			return nil, err
		}
	}
	return w.files, nil
}
