package request

import (
	"io"
	"net/http"
	"strings"
	"testing"
	"testing/iotest"

	"github.com/kgs-cluster/kgs/test/support/check"
)

func TestACharacterSetIsNoCompression(t *testing.T) {
	for _, name := range []string{"identity", "UTF-8", "utf8", "charset=utf-8", "ISO-8859-1", "windows-1252", "US-ASCII"} {
		check.Equal(t, EncodingFault(http.Header{"Content-Encoding": {name}}), "")
	}
	for _, name := range []string{"gzip", "br", "compress", "identity, gzip", "UTF-8, gzip"} {
		check.Contains(t, EncodingFault(http.Header{"Content-Encoding": {name}}), name)
	}
}

// A proxy may decompress a body, and leave its header.
func TestTextPassesWhereverItsCharactersAre(t *testing.T) {
	for offset := range 40 {
		for _, character := range []string{"Ü", "日", "😀", "\ufeff", "\ufffd"} {
			text := strings.Repeat(" ", offset) + character

			for _, body := range []io.Reader{strings.NewReader(text), iotest.OneByteReader(strings.NewReader(text))} {
				got, err := io.ReadAll(&encodedBody{body: body, fault: "compressed"})
				check.NoError(t, err)
				check.Equal(t, string(got), text)
			}
		}
	}
}

func TestCompressedDataIsNoText(t *testing.T) {
	for name, start := range map[string]string{
		"gzip":  "\x1f\x8b\x08",
		"zlib":  "\x78\x9c\xab\x56",
		"zstd":  "\x28\xb5\x2f\xfd",
		"bzip2": "BZh91AY&SY\xa2\x1d",
	} {
		if beginsLikeText([]byte(start)) {
			t.Errorf("%s passes for text", name)
		}
	}
}
