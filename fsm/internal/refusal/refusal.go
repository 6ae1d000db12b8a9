package refusal

import (
	"fmt"
	"strconv"
	"strings"
	"unicode/utf8"

	"github.com/kgs-cluster/kgs/fsm/pb"
)

// New returns a refusal. Package fsm maps the error code to an error, and appends the detail to that error's
// text.
func New(code pb.Code, format string, args ...any) *pb.Result {
	return &pb.Result{Code: code, Detail: fmt.Sprintf(format, args...)}
}

// MaxDetail limits the text of a refusal, in bytes. The text is stored as long as the result.
const MaxDetail = 1000

// FixedText makes the text of a refusal identical in all builds of kgs. It also shortens a text of more than
// MaxDetail bytes, by cutting out the middle.
//
// Builds can differ if a text quotes the caller's input with %q. That verb escapes unprintable characters, and which
// characters are printable depends on the Unicode version of the Go release. So FixedText escapes every non-ASCII
// character from the first quotation mark on.
func FixedText(text string) string {
	if from := strings.IndexByte(text, '"'); from >= 0 {
		quoted := []byte(text[:from])
		for _, r := range text[from:] {
			if r < utf8.RuneSelf {
				quoted = append(quoted, byte(r))
			} else {
				escaped := strconv.QuoteRuneToASCII(r)
				quoted = append(quoted, escaped[1:len(escaped)-1]...)
			}
		}
		text = string(quoted)
	}

	if len(text) <= MaxDetail {
		return text
	}

	const end = (MaxDetail - len("...")) / 2
	return strings.ToValidUTF8(text[:end], "") + "..." + strings.ToValidUTF8(text[len(text)-end:], "")
}
