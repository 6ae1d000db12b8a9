package raftlog

import (
	"bytes"
	"cmp"
	"encoding/binary"
	"errors"
	"fmt"
	"hash/fnv"
	"io"
	"os"
	"runtime/debug"
	"syscall"
)

// The layout of a bbolt file (go.etcd.io/bbolt/internal/common, version 2):
//
//	page    id u64 | flags u16 | count u16 | overflow u32 | elements of 16 bytes | their keys and values
//	meta    magic u32 | version u32 | page size u32 | flags u32 | root u64 | sequence u64 | free list u64 | pages u64 | txid u64 | FNV-1a u64
//	branch  position u32 | key size u32 | page u64
//	leaf    flags u32 | position u32 | key size u32 | value size u32
//
// Numbers are little-endian on every platform that kgs supports. Positions are relative to the
// element. The value of a bucket is root u64 | sequence u64, followed by an inline page if root
// is 0.
const (
	boltMagic      = 0xED0CDAED
	boltVersion    = 2
	boltPageHead   = 16
	boltElement    = 16
	boltMeta       = 64
	boltBranchPage = 1
	boltLeafPage   = 2
	boltBucketLeaf = 1
	boltMaxDepth   = 64 // no valid tree is deeper
	boltMinPage    = 1 << 10
	boltMaxPage    = 1 << 24
)

var errBadPage = errors.New("bad page")

// boltTree is a bbolt file being checked.
type boltTree struct {
	data     []byte
	pageSize uint64
	pages    uint64 // number of pages, used or free, from the start of the file
	root     uint64
	seen     []bool // pages that something refers to
	in       string // name of the bucket being walked; "": the tree of the buckets
	last     uint64 // index of the last log entry seen
}

// checkBoltTree checks that bbolt can walk the file and that raft-boltdb can use its rows. Neither library
// validates what it reads, so a damaged file makes them panic or fault, on a goroutine where kgs cannot recover
// from that. The caller must hold bbolt's lock on the file.
func checkBoltTree(path string) error {
	file, err := os.Open(path)
	if err != nil {
		return err
	}
	defer file.Close()

	info, err := file.Stat()
	if err != nil {
		return err
	}

	data, err := mmap(file, int(info.Size()))
	if err != nil {
		return err
	}
	return errors.Join(checkBoltPages(data), munmap(data))
}

// checkBoltPages is checkBoltTree for a mapped file. A page that the disk fails to read is a bad
// page, so that a repair replaces the file. It is also EIO, because the next start may read it.
func checkBoltPages(data []byte) (err error) {
	defer debug.SetPanicOnFault(debug.SetPanicOnFault(true)) // for this goroutine: a failed read is a SIGBUS

	defer func() {
		switch r := recover().(type) {
		case nil:
		case interface{ Addr() uintptr }:
			err = fmt.Errorf("%w: %w", errBadPage, syscall.EIO)
		default:
			err = fmt.Errorf("%w: %v", errBadPage, r)
		}
	}()

	t := &boltTree{data: data}
	if err := t.readMeta(); err != nil {
		return err
	}

	t.seen = make([]bool, t.pages)
	return t.page(t.root, nil, nil, 0)
}

// readMeta uses the newer valid meta page, like bbolt.
func (t *boltTree) readMeta() error {
	file := bytes.NewReader(t.data)
	size, err := boltPageSize(file)
	if err != nil {
		return err
	}

	var newest uint64
	le := binary.LittleEndian
	for _, at := range []int64{0, size} {
		if m, _ := metaAt(file, at); m != nil && le.Uint64(m[48:]) >= newest {
			t.root, t.pages, newest = le.Uint64(m[16:]), le.Uint64(m[40:]), le.Uint64(m[48:])
		}
	}

	t.pageSize = uint64(size)
	if t.pages > uint64(len(t.data))/t.pageSize {
		return fmt.Errorf("%w: the metadata is damaged, or the file is truncated after %d bytes", errBadPage, len(t.data))
	}
	return nil
}

// boltPageSize returns the page size of a bbolt file, which depends on the machine that created the file. The
// file's first two pages are meta pages, and each records the size. If the first is damaged, boltPageSize searches
// for the second, as bbolt does.
//
// If boltPageSize finds neither page because a read failed, its error wraps the read error. The file may then be
// intact, and readable at the next start.
func boltPageSize(file io.ReaderAt) (int64, error) {
	var failedRead error
	for at := int64(0); at <= boltMaxPage; at = max(2*at, boltMinPage) {
		m, err := metaAt(file, at)
		if err != io.EOF {
			failedRead = cmp.Or(failedRead, err)
		}

		if m != nil {
			if size := int64(binary.LittleEndian.Uint32(m[8:])); size >= boltMinPage &&
				size <= boltMaxPage &&
				(at == 0 || at == size) {
				return size, nil
			}
		}
	}

	switch {
	case errors.Is(failedRead, syscall.EIO): // see checkBoltPages
		return 0, fmt.Errorf("%w: %w", errBadPage, failedRead)
	case failedRead != nil:
		return 0, failedRead
	}
	return 0, fmt.Errorf("%w: the metadata is damaged", errBadPage)
}

// metaAt returns the content of the meta page at an offset, or nil if there is no valid one.
// The error is that of the read.
func metaAt(file io.ReaderAt, at int64) ([]byte, error) {
	m, sum, le := make([]byte, boltMeta), fnv.New64a(), binary.LittleEndian
	_, err := file.ReadAt(m, at+boltPageHead)
	sum.Write(m[:boltMeta-8])
	if err != nil || le.Uint32(m) != boltMagic || le.Uint32(m[4:]) != boltVersion || le.Uint64(m[56:]) != sum.Sum64() {
		return nil, err
	}
	return m, nil
}

// page checks a page and everything that it refers to. Its keys must be at least low and below
// high; nil means no bound.
func (t *boltTree) page(id uint64, low, high []byte, depth int) error {
	if id < 2 || id >= t.pages || depth > boltMaxDepth {
		return fmt.Errorf("%w: %d of %d", errBadPage, id, t.pages)
	}

	head := t.data[id*t.pageSize:][:boltPageHead]
	end := id + 1 + uint64(binary.LittleEndian.Uint32(head[12:]))
	if binary.LittleEndian.Uint64(head) != id || end > t.pages {
		return fmt.Errorf("%w: %d", errBadPage, id)
	}

	for i := id; i < end; i++ {
		if t.seen[i] {
			return fmt.Errorf("%w: %d is referred to twice", errBadPage, i)
		}
		t.seen[i] = true
	}
	return t.elements(t.data[id*t.pageSize:end*t.pageSize], id, low, high, depth)
}

// elements checks the content of a page, which is all of data.
func (t *boltTree) elements(data []byte, id uint64, low, high []byte, depth int) error {
	items, isBranch, err := readBoltPage(data, id, low, high)
	if err != nil {
		return err
	}

	for i, item := range items {
		switch {
		case isBranch:
			next := high
			if i+1 < len(items) {
				next = items[i+1].key
			}
			err = t.page(item.child, item.key, next, depth+1)
		case item.flags == boltBucketLeaf && t.in == "":
			err = t.bucket(string(item.key), item.value, id, depth)
		case item.flags != 0:
			err = fmt.Errorf("%w: %d, element %d has flags %#x", errBadPage, id, i, item.flags)
		default:
			err = t.row(item.key, item.value)
		}

		if err != nil {
			return err
		}
	}
	return nil
}

// boltItem is a decoded element of a page.
type boltItem struct {
	key   []byte
	child uint64 // only in a branch page
	value []byte // only in a leaf page
	flags uint32 // only in a leaf page
}

// readBoltPage decodes the elements of a page, and checks that their keys ascend from low to
// below high.
func readBoltPage(data []byte, id uint64, low, high []byte) (items []boltItem, isBranch bool, err error) {
	if len(data) < boltPageHead {
		return nil, false, fmt.Errorf("%w: %d", errBadPage, id)
	}

	flags := binary.LittleEndian.Uint16(data[8:])
	count := int(binary.LittleEndian.Uint16(data[10:]))
	isBranch = flags == boltBranchPage
	isInTree := flags == boltLeafPage || isBranch && count > 0
	if !isInTree || boltPageHead+count*boltElement > len(data) {
		return nil, false, fmt.Errorf("%w: %d has flags %#x and %d elements", errBadPage, id, flags, count)
	}

	items = make([]boltItem, 0, count)
	for i := range count {
		item, ok := readBoltItem(data[boltPageHead+i*boltElement:], isBranch)
		if !ok {
			return nil, false, fmt.Errorf("%w: %d, element %d has no key, or is out of bounds", errBadPage, id, i)
		}

		isTooLow := i == 0 && bytes.Compare(item.key, low) < 0 ||
			i > 0 && bytes.Compare(item.key, items[i-1].key) <= 0
		isTooHigh := high != nil && bytes.Compare(item.key, high) >= 0
		if isTooLow || isTooHigh {
			return nil, false, fmt.Errorf("%w: %d, element %d is out of order", errBadPage, id, i)
		}
		items = append(items, item)
	}
	return items, isBranch, nil
}

// readBoltItem decodes the element at the start of rest, which ends with the page. ok is false
// if the element has no key, or points beyond that end.
func readBoltItem(rest []byte, isBranch bool) (item boltItem, ok bool) {
	le := binary.LittleEndian
	var position, keySize, valueSize uint64
	if isBranch {
		position = uint64(le.Uint32(rest))
		keySize = uint64(le.Uint32(rest[4:]))
		item.child = le.Uint64(rest[8:])
	} else {
		item.flags = le.Uint32(rest)
		position = uint64(le.Uint32(rest[4:]))
		keySize = uint64(le.Uint32(rest[8:]))
		valueSize = uint64(le.Uint32(rest[12:]))
	}

	if keySize == 0 || position+keySize+valueSize > uint64(len(rest)) {
		return boltItem{}, false
	}
	item.key = rest[position:][:keySize]
	item.value = rest[position+keySize:][:valueSize]
	return item, true
}

func (t *boltTree) bucket(name string, value []byte, id uint64, depth int) error {
	if len(value) < 16 {
		return fmt.Errorf("%w: %d has a bucket without a root", errBadPage, id)
	}
	t.in = name
	defer func() { t.in = "" }()
	if root := binary.LittleEndian.Uint64(value); root != 0 {
		return t.page(root, nil, nil, depth+1)
	}
	return t.elements(value[16:], id, nil, nil, depth+1)
}

// row checks a row: the keys of raft's entries have eight bytes and increase by one, and the
// numbers in its stable store have eight bytes.
func (t *boltTree) row(key, value []byte) error {
	switch {
	case t.in == "logs":
		if len(key) != 8 || t.last > 0 && binary.BigEndian.Uint64(key) != t.last+1 {
			return fmt.Errorf("%w: key %x after entry %d", errBadPage, key, t.last)
		}
		t.last = binary.BigEndian.Uint64(key)
	case t.in == "conf" && (string(key) == "CurrentTerm" || string(key) == "LastVoteTerm"):
		if len(value) != 8 {
			return fmt.Errorf("%w: %s is %x", errBadPage, key, value)
		}
	}
	return nil
}
