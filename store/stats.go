package store

// Stats are Pebble's metrics. Sizes are in bytes.
type Stats struct {
	DiskBytes              uint64 // of all files
	MemtableBytes          uint64 // committed but not flushed
	CompactionDebt         uint64 // to be rewritten by compactions
	ReadAmplification      int    // levels and sublevels that a lookup may have to read
	BlockHits, BlockMisses uint64 // of the block cache, since Open
}

// Stats returns the current metrics. It takes microseconds and does not read the disk.
func (db *DB) Stats() (Stats, error) {
	s, err := db.acquire()
	if err != nil {
		return Stats{}, err
	}
	defer s.unref()

	m := asDB(s.pdb).Metrics()
	return Stats{
		DiskBytes:         m.DiskSpaceUsage(),
		MemtableBytes:     m.MemTable.Size,
		CompactionDebt:    m.Compact.EstimatedDebt,
		ReadAmplification: m.ReadAmp(),
		BlockHits:         uint64(m.BlockCache.Hits),
		BlockMisses:       uint64(m.BlockCache.Misses),
	}, nil
}
