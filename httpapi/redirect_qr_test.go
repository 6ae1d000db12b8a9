package httpapi

import (
	"bytes"
	"encoding/xml"
	"fmt"
	"image"
	"image/png"
	"net/http/httptest"
	"regexp"
	"strings"
	"testing"

	"rsc.io/qr"

	"github.com/kgs-cluster/kgs/test/support/check"
)

// modules decodes a drawing, whose margin must be white. It calls black for the center of each module.
func modules(t *testing.T, code *qr.Code, black func(x, y int) bool) {
	t.Helper()
	for y := -qrMargin; y < code.Size+qrMargin; y++ {
		for x := -qrMargin; x < code.Size+qrMargin; x++ {
			if black(x, y) != code.Black(x, y) {
				t.Fatalf("module %d, %d of %d is not as it should be", x, y, code.Size)
			}
		}
	}
}

func TestQR(t *testing.T) {
	t.Parallel()
	check.Bubble(t, func(t *testing.T) {
		node := nodeWith(t, linksByKey{"abc": {Url: "https://a.example/", MaxVisits: 1}, strings.Repeat("a", 64): {Url: "https://b.example/"}})
		s := newServer(t, node)
		etags, largest := map[string]string{}, 2048
		if testing.Short() {
			largest = 600
		}
		for _, key := range []string{"abc", strings.Repeat("a", 64)} {
			code, err := qr.Encode(base+"/"+key, qr.M)
			check.NoError(t, err)
			for query, size := range map[string]int{"": 512, "?format=png": 512, "?size=64": 64, fmt.Sprintf("?size=%d&format=png", largest): largest, "?size=301": 301} {
				e := send(t, s, "GET", "/"+key+"/qr"+query, "").wantStatus(200).wantHeader("Content-Type", "image/png").
					wantHeader("Cache-Control", "public, max-age=3600").wantHeader("X-Content-Type-Options", "nosniff")
				picture, err := png.Decode(bytes.NewReader(e.Body.Bytes()))
				check.NoError(t, err)
				check.Equal(t, picture.Bounds(), image.Rect(0, 0, size, size))
				scale := size / (code.Size + 2*qrMargin)
				from := (size - scale*code.Size) / 2
				modules(t, code, func(x, y int) bool {
					r, _, _, _ := picture.At(from+x*scale+scale/2, from+y*scale+scale/2).RGBA()
					return r == 0
				})
				etags[e.Header().Get("ETag")] = query
			}
			e := send(t, s, "GET", "/"+key+"/qr?format=svg&size=100", "").wantStatus(200).wantHeader("Content-Type", "image/svg+xml").
				wantHeader("Content-Security-Policy", "default-src 'none'")
			var svg struct {
				Width   int    `xml:"width,attr"`
				ViewBox string `xml:"viewBox,attr"`
				Path    []struct {
					D string `xml:"d,attr"`
				} `xml:"path"`
			}
			if err := xml.Unmarshal(e.Body.Bytes(), &svg); err != nil {
				t.Fatal(err)
			}
			side := code.Size + 2*qrMargin
			if svg.Width != 100 || svg.ViewBox != fmt.Sprintf("0 0 %d %d", side, side) || len(svg.Path) != 1 {
				t.Errorf("got %+v, want a width of 100, a view box of %d and one path", svg, side)
			}
			black := map[image.Point]bool{}
			for _, run := range regexp.MustCompile(`M(\d+) (\d+)h(\d+)v1h-(\d+)z`).FindAllString(svg.Path[0].D, -1) {
				var x, y, width, back int
				if _, err := fmt.Sscanf(run, "M%d %dh%dv1h-%dz", &x, &y, &width, &back); err != nil || width != back {
					t.Fatalf("got the run %s (%v), want a closed rectangle", run, err)
				}
				for i := range width {
					black[image.Pt(x+i-qrMargin, y-qrMargin)] = true
				}
			}
			modules(t, code, func(x, y int) bool { return black[image.Pt(x, y)] })
			etag := e.Header().Get("ETag")
			etags[etag] = "svg"
			send(t, s, "GET", "/"+key+"/qr?format=svg&size=100", "", `If-None-Match: "other", W/`+etag).wantStatus(304).wantBody("").wantHeader("ETag", etag)
			send(t, s, "HEAD", "/"+key+"/qr", "").wantStatus(200)
		}
		if len(etags) != 2*5 { // "" and format=png are the same
			t.Errorf("got %d ETags, want 10: %v", len(etags), etags)
		}
		wantNoVisit(t, s, node)
		check.Equal(t, node.stored("abc").Visits, 0)
	})
}

func TestQRIsRefused(t *testing.T) {
	t.Parallel()
	check.Bubble(t, func(t *testing.T) {
		node := nodeWith(t, linksByKey{"abc": {Url: "https://a.example/"}})
		s := newServer(t, node)
		for query, detail := range map[string]string{
			"size=63": "64 to 2048", "size=2049": "64 to 2048", "size=": "64 to 2048", "size=-1": "64 to 2048", "size=1e3": "64 to 2048", "size=99999999999999999999": "64 to 2048",
			"format=": "png or svg", "format=gif": "png or svg", "format=PNG": "png or svg",
		} {
			send(t, s, "GET", "/abc/qr?"+query, "").wantProblem(400, "invalid_request", detail)
		}
		wantUnasked(t, node)

		s = serverWith(t, Config{Service: node}) // the short URL then contains the Host header
		for host, status := range map[int]int{100: 200, 260: 400} {
			r := httptest.NewRequest("GET", "/abc/qr?size=64", nil)
			r.Host = strings.Repeat("h", host)
			e := sendRequest(t, s, r).wantStatus(status)
			if status == 400 {
				e.wantProblem(400, "invalid_request", "too many for a QR code of this size").wantHeader("ETag", "").wantHeader("Cache-Control", "no-store")
			}
		}
	})
}

const qrMargin = 4 // modules, as required by ISO/IEC 18004
