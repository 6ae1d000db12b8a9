package keys

import (
	"cmp"
	"context"
	"encoding/base64"
	"net/http"
	"slices"
	"strconv"
	"strings"

	"github.com/labstack/echo/v4"

	"github.com/kgs-cluster/kgs/cluster"
	"github.com/kgs-cluster/kgs/fsm"
	"github.com/kgs-cluster/kgs/httpapi/internal/web/problem"
	"github.com/kgs-cluster/kgs/httpapi/internal/web/respond"
	"github.com/kgs-cluster/kgs/httpapi/internal/web/strictjson"
)

// This file writes the response of Take. As JSON, everything is in the body. As text, the body
// has one key per line, and the rest is in headers.

const (
	// maxReceipt is the maximum length of a receipt in a header. Clients refuse long headers:
	// Node.js allows 16 KiB.
	maxReceipt = 12_000

	// maxTextKeys is the most keys that a plain-text response may have if the key space has blocked words.
	//
	// Such a response carries its receipt, a signed list of the issued keys, in an HTTP header of limited length.
	// Keys are numbered, and the receipt lists ranges of numbers, such as 1 to 500. kgs skips each key that
	// contains a blocked word, which splits a range in two and makes the receipt longer. With maxTextKeys keys, the
	// receipt fits into the header even in the worst case, in which a tenth of all keys are skipped.
	maxTextKeys = 10_000
)

// longReceiptWarning replaces a receipt that is too long for its header, as in a key space with
// many excluded keys.
const longReceiptWarning = "the receipt of these keys is too long for a header: " +
	"to get one, take fewer keys or accept application/json"

// prefersText reports whether Accept names text/plain before JSON. It only considers the order,
// not quality values. All other requests get JSON.
func prefersText(header http.Header) bool {
	values := header["Accept"]
	if len(values) == 0 {
		return false
	}

	for accepted := range strings.SplitSeq(values[0], ",") {
		mediaType, _, _ := strings.Cut(accepted, ";")
		switch strings.ToLower(strings.TrimSpace(mediaType)) {
		case "text/plain":
			return true
		case "application/json", "*/*":
			return false
		}
	}
	return false
}

// checkReceiptFitsHeader refuses a large plain-text request for keys if the response might need too long a
// header. A plain-text response carries its receipt, a signed list of the issued keys, in an HTTP header.
// Each key that is skipped for a blocked word makes the receipt longer, so the risk arises in key spaces with
// blocked words.
//
// Call it only for requests of more than maxTextKeys keys. Call it before taking the keys, so that a refusal
// wastes none.
func (h *Handler) checkReceiptFitsHeader(ctx context.Context, name string) error {
	space, err := h.Node.Keyspace(ctx, cluster.Linearizable, cmp.Or(name, fsm.DefaultKeyspace))
	if err != nil {
		return err
	}

	// Only a redeemable key space has space.Codes. Its codes cannot be returned or linked, so they
	// need no receipt.
	needsReceipt := space.Codes == nil
	if needsReceipt && space.Blocked > 0 {
		return problem.NotAcceptable.Errorf(
			"the key space has blocked words, so the receipt for more than %d keys is too long "+
				"for a header: take fewer keys, or accept application/json", maxTextKeys)
	}
	return nil
}

// respondText sends one key per line. If guessable is true, it warns that these are codes which
// can be guessed.
func respondText(c echo.Context, taken cluster.Keys, guessable bool) error {
	setTextHeaders(c.Response().Header(), taken, guessable)

	buf := respond.GetBuffer()
	defer respond.PutBuffer(buf)

	buf.Grow(estimateSize(taken))
	buf.Write(appendEach(buf.AvailableBuffer(), taken, "\n"))
	return respond.Bytes(c, http.StatusCreated, respond.TypeText, buf.Bytes())
}

// setTextHeaders puts into headers what a JSON response has beside its keys.
func setTextHeaders(header http.Header, taken cluster.Keys, guessable bool) {
	if guessable {
		header["X-Kgs-Warning"] = []string{guessableWarning}
	}
	if areCodes(taken) {
		header["X-Kgs-Take"] = []string{strconv.FormatUint(taken.Take, 10)}
	}
	if taken.NotBefore != 0 {
		header["X-Kgs-Not-Before"] = []string{strictjson.FormatTime(taken.NotBefore)}
	}
	if taken.ExpiresAt != 0 {
		header["X-Kgs-Expires-At"] = []string{strictjson.FormatTime(taken.ExpiresAt)}
	}

	// A warning replaces a receipt that is too long, except for codes, which need no receipt. Only
	// codes are called guessable, so a response never has both warnings.
	receiptFits := base64.RawURLEncoding.EncodedLen(len(taken.Receipt)) <= maxReceipt
	if receiptFits {
		header["X-Kgs-Receipt"] = []string{base64.RawURLEncoding.EncodeToString(taken.Receipt)}
	} else if !areCodes(taken) {
		header["X-Kgs-Warning"] = []string{longReceiptWarning}
	}
}

// respondJSON sends the keys as a JSON object. guessable is as for respondText.
func respondJSON(c echo.Context, taken cluster.Keys, guessable bool) error {
	buf := respond.GetBuffer()
	defer respond.PutBuffer(buf)

	buf.Grow(estimateSize(taken))
	buf.Write(appendKeysJSON(buf.AvailableBuffer(), taken, guessable))
	return respond.Bytes(c, http.StatusCreated, respond.TypeJSON, buf.Bytes())
}

// estimateSize returns a buffer size that holds the usual response in either format.
func estimateSize(taken cluster.Keys) int {
	const fieldNames = 64

	separators := len(`","`) * taken.Count()
	encodedReceipt := 2 * len(taken.Receipt)
	return len(taken.Bytes) + separators + encodedReceipt + len(taken.Keyspace) + fieldNames
}

// appendKeysJSON appends the JSON response to dst, for example
// {"keyspace":"default","keys":["a","b"],"receipt":"AQ"}. taken must have at least one key.
//
// This is the most performance-critical response, so it is built without encoding/json. Nothing needs
// escaping, because keys and the names of key spaces consist only of A-Za-z0-9_-.
func appendKeysJSON(dst []byte, taken cluster.Keys, guessable bool) []byte {
	dst = append(dst, `{"keyspace":"`...)
	dst = append(dst, taken.Keyspace...)

	// Each separator opens the next key, so the last one is cut back to its closing quote.
	dst = append(dst, `","keys":["`...)
	dst = appendEach(dst, taken, `","`)
	dst = dst[:len(dst)-len(`,"`)]

	// From here on, each value is a string that the next append closes.
	dst = append(dst, `],"receipt":"`...)
	dst = base64.RawURLEncoding.AppendEncode(dst, taken.Receipt)
	if areCodes(taken) {
		dst = append(dst, `","take":"`...)
		dst = strconv.AppendUint(dst, taken.Take, 10)
	}
	if taken.NotBefore != 0 {
		dst = append(dst, `","not_before":"`...)
		dst = append(dst, strictjson.FormatTime(taken.NotBefore)...)
	}
	if taken.ExpiresAt != 0 {
		dst = append(dst, `","expires_at":"`...)
		dst = append(dst, strictjson.FormatTime(taken.ExpiresAt)...)
	}
	if guessable {
		dst = append(dst, `","warning":"`+guessableWarning...)
	}

	return append(dst, "\"}\n"...)
}

// appendEach appends each key, followed by a separator of up to four bytes.
func appendEach(dst []byte, taken cluster.Keys, separator string) []byte {
	rest := taken.Bytes
	if taken.Length <= wordSize {
		dst, rest = appendShortKeys(dst, taken, separator)
	}

	for len(rest) > 0 {
		dst = append(dst, rest[:taken.Length]...)
		dst = append(dst, separator...)
		rest = rest[taken.Length:]
	}
	return dst
}

// wordSize is the number of bytes that appendShortKeys copies at once.
const wordSize = 8

// appendShortKeys is the fast path of appendEach, for keys of at most 8 bytes (wordSize). It stops when fewer
// than 8 bytes of input remain, and returns those bytes as rest for the caller to append.
//
// Copies of a fixed size are three times as fast as appends. So the loop always copies 8 bytes for a key and
// 4 bytes for a separator, and lets the next copy overwrite the excess. For example, a 6-byte key is copied
// together with 2 bytes of the next key, and the separator then overwrites those 2 bytes.
func appendShortKeys(dst []byte, taken cluster.Keys, separator string) (_, rest []byte) {
	var padded [4]byte
	copy(padded[:], separator)

	length := taken.Length
	step := length + len(separator)
	dst = slices.Grow(dst, taken.Count()*step+wordSize)
	room := dst[:cap(dst)]

	end := len(dst)
	rest = taken.Bytes
	for len(rest) >= wordSize {
		*(*[wordSize]byte)(room[end:]) = [wordSize]byte(rest)
		*(*[4]byte)(room[end+length:]) = padded
		rest = rest[length:]
		end += step
	}
	return dst[:end], rest
}
