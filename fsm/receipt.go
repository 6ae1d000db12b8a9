package fsm

import "github.com/kgs-cluster/kgs/fsm/internal/receipts"

// Receipt proves which keys a caller was given, and under which leases: the Grants in one length of a key space,
// whose id is Space. Seal, SealOwned and SealFor append its sealed form to a slice.
type Receipt = receipts.Receipt

// Grant is a run [From, From+Count) of positions of one Lease.
type Grant = receipts.Grant

// ReceiptSize is the maximum size of the sealed form of a receipt with one grant, in bytes.
const ReceiptSize = receipts.MaxSize

// OpenReceipt verifies and decodes a receipt that Seal has sealed.
func OpenReceipt(secret, sealed []byte) (Receipt, error) { return receipts.Open(secret, sealed) }
