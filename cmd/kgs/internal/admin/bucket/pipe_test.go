package bucket

import (
	"bytes"
	"crypto/rand"
	"errors"
	"io"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"testing"
	"testing/synctest"
	"time"

	"github.com/kgs-cluster/kgs/test/support/check"
)

// A node gives up a download that stalls, however well the upload goes.
func TestUploadAcceptsBytesWhileAPartIsUnderWay(t *testing.T) {
	accepted := make(chan struct{})
	service := httputil.NewSingleHostReverseProxy(check.Must(url.Parse(busyService(t, 0))))
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.Method != http.MethodPut {
			service.ServeHTTP(w, r)
			return
		}

		io.CopyN(io.Discard, r.Body, partSize/2)
		select {
		case <-accepted:
		case <-time.After(check.Patience):
			t.Error("the upload accepts nothing while it sends a part")
		}
		io.Copy(io.Discard, r.Body)
	}))
	defer server.Close()

	upload := open(t, server.URL).Create(t.Context(), "a")
	_, err := upload.Write(make([]byte, partSize+partSize/4))
	close(accepted)
	check.NoError(t, err, upload.Close())
}

func TestPacedPipeHoldsAtMostOnePart(t *testing.T) {
	check.Bubble(t, func(t *testing.T) {
		file := make([]byte, 2*partSize)
		rand.Read(file)
		p := newPacedPipe()
		go func() {
			p.Write(file)
			p.end(io.EOF)
		}()
		heldAfter := func(sent int) int {
			progress{p}.Read(file[:sent])
			synctest.Wait()
			return p.size
		}

		check.Equal(t, heldAfter(0), minAhead)
		check.Equal(t, heldAfter(1000), minAhead+1000)
		check.Equal(t, heldAfter(2*partSize), minAhead+partSize)
		check.True(t, bytes.Equal(check.Must(io.ReadAll(p)), file), "the reader gets the file")
	})
}

func TestPacedPipeDeliversNothingAfterAnError(t *testing.T) {
	aborted := errors.New("aborted")
	p := newPacedPipe()
	check.Must(p.Write([]byte("start")))
	p.end(aborted)

	read, err := io.ReadAll(p)
	check.Equal(t, len(read), 0)
	check.ErrorIs(t, err, aborted)

	_, err = p.Write([]byte("more"))
	check.ErrorIs(t, err, aborted)
}
