// Package receipts seals and opens receipts, which prove which keys a caller was given. To seal
// a receipt is to encode it and authenticate it with the cluster's secret. To open it is to
// verify and decode it.
package receipts

import (
	"bytes"
	"crypto/hmac"
	"crypto/sha256"
	"encoding/binary"
	"errors"
	"hash"
	"sync"
)

// Receipt proves which keys a caller was given, and under which leases.
type Receipt struct {
	Space  uint32
	Grants []Grant
}

// Grant is a run [From, From+Count) of positions of one lease.
type Grant struct{ Lease, From, Count uint64 }

// The sealed form of a receipt: a version byte; the first 16 bytes of an HMAC-SHA-256 of the
// rest, keyed with the cluster's secret; then varints: the space, followed by lease, from and
// count of each grant. In version 2, the first 8 bytes of the SHA-256 of the owner's name come
// before the varints.
const (
	plainVersion = 1
	ownedVersion = 2
	macSize      = 16
	headerSize   = 1 + macSize
	tagSize      = 8
)

// ErrInvalid means that a receipt cannot be opened. Its text is part of a stored refusal.
var ErrInvalid = errors.New("it was not issued by this cluster, or is damaged")

// MaxSize is the maximum size of the sealed form of a receipt with one grant, in bytes.
const MaxSize = headerSize + binary.MaxVarintLen32 + 3*binary.MaxVarintLen64

// Seal appends the receipt's sealed form to dst.
func (r Receipt) Seal(dst, secret []byte) []byte { return r.seal(plainVersion, nil, dst, secret) }

func (r Receipt) seal(version byte, tag, dst, secret []byte) []byte {
	start := len(dst)
	dst = append(dst, version)
	dst = append(dst, make([]byte, macSize)...)
	dst = append(dst, tag...)
	dst = binary.AppendUvarint(dst, uint64(r.Space))
	for _, g := range r.Grants {
		dst = binary.AppendUvarint(dst, g.Lease)
		dst = binary.AppendUvarint(dst, g.From)
		dst = binary.AppendUvarint(dst, g.Count)
	}

	mac := computeMAC(secret, version, dst[start+headerSize:])
	copy(dst[start+1:], mac[:])
	return dst
}

// sealer is a reusable MAC. Setting its key takes longer than computing a sum.
type sealer struct {
	secret []byte
	mac    hash.Hash
	sum    [sha256.Size]byte
}

// sealers is a pool of MACs. Only tests and owners' receipts use more than one secret.
var sealers = sync.Pool{New: func() any { return &sealer{} }}

func computeMAC(secret []byte, version byte, body []byte) (mac [macSize]byte) {
	s := sealers.Get().(*sealer)
	defer sealers.Put(s)
	if s.mac == nil || !bytes.Equal(s.secret, secret) {
		s.secret = bytes.Clone(secret)
		s.mac = hmac.New(sha256.New, s.secret)
	}
	s.mac.Reset()
	s.sum[0] = version
	s.mac.Write(s.sum[:1])
	s.mac.Write(body)
	copy(mac[:], s.mac.Sum(s.sum[:0]))
	return mac
}

// Open verifies and decodes a receipt that Seal has sealed.
func Open(secret, sealed []byte) (Receipt, error) {
	body, ok := unseal(secret, plainVersion, sealed)
	if !ok {
		return Receipt{}, ErrInvalid
	}
	return decode(body)
}

// unseal verifies the version and the MAC of a sealed receipt, and returns the rest.
func unseal(secret []byte, version byte, sealed []byte) (body []byte, ok bool) {
	if len(sealed) < headerSize || sealed[0] != version || len(secret) == 0 {
		return nil, false
	}
	body = sealed[headerSize:]
	mac := computeMAC(secret, version, body)
	return body, hmac.Equal(sealed[1:headerSize], mac[:])
}

func decode(body []byte) (Receipt, error) {
	var numbers []uint64
	for len(body) > 0 {
		v, n := binary.Uvarint(body)
		if n <= 0 {
			return Receipt{}, ErrInvalid
		}
		numbers, body = append(numbers, v), body[n:]
	}

	if len(numbers)%3 != 1 {
		return Receipt{}, ErrInvalid
	}

	r := Receipt{Space: uint32(numbers[0])}
	for i := 1; i < len(numbers); i += 3 {
		r.Grants = append(r.Grants, Grant{numbers[i], numbers[i+1], numbers[i+2]})
	}
	return r, nil
}

// LeaseOf returns the lease under which the caller was given pos.
func LeaseOf(r Receipt, pos uint64) (uint64, bool) {
	for _, g := range r.Grants {
		if pos >= g.From && pos-g.From < g.Count {
			return g.Lease, true
		}
	}
	return 0, false
}

// SealOwned seals the receipt of an owner; "" means no owner. Only the owner can return keys
// with it, but everybody who has it can create links under them. It needs version 4 of the
// command set.
func (r Receipt) SealOwned(owner string, dst, secret []byte) []byte {
	if owner == "" {
		return r.Seal(dst, secret)
	}
	tag := tagOf(owner)
	return r.seal(ownedVersion, tag[:], dst, secret)
}

func tagOf(owner string) [tagSize]byte {
	sum := sha256.Sum256([]byte(owner))
	return [tagSize]byte(sum[:])
}

// OpenAny opens a receipt that owner presents to create a link. It accepts the receipts of
// other owners too, except those from SealFor.
func OpenAny(owner string, secret, sealed []byte) (Receipt, error) {
	if r, _, err := openOwned(secret, sealed); err == nil {
		return r, nil
	}
	return OpenOwn(owner, secret, sealed)
}

// openOwned opens a receipt that SealOwned has sealed for an owner, and returns the owner's tag.
func openOwned(secret, sealed []byte) (r Receipt, tag [tagSize]byte, err error) {
	body, ok := unseal(secret, ownedVersion, sealed)
	if !ok || len(body) < tagSize {
		return r, tag, ErrInvalid
	}
	r, err = decode(body[tagSize:])
	return r, [tagSize]byte(body), err
}

// ownedSecret returns the secret that SealFor uses. Another owner cannot open these receipts.
func ownedSecret(secret []byte, owner string) []byte {
	if owner == "" || len(secret) == 0 {
		return secret
	}
	return bytes.Join([][]byte{secret, []byte(owner)}, []byte{0})
}

// SealFor is SealOwned for clusters that use a version of the command set before 4. Only the
// owner can use such a receipt.
func (r Receipt) SealFor(owner string, dst, secret []byte) []byte {
	return r.Seal(dst, ownedSecret(secret, owner))
}

// OpenOwn opens a receipt that belongs to owner or to nobody.
func OpenOwn(owner string, secret, sealed []byte) (Receipt, error) {
	if r, tag, err := openOwned(secret, sealed); err == nil {
		if owner == "" || tag != tagOf(owner) {
			return Receipt{}, ErrInvalid
		}
		return r, nil
	}
	r, err := Open(ownedSecret(secret, owner), sealed)
	if err != nil && owner != "" {
		r, err = Open(secret, sealed)
	}
	return r, err
}
