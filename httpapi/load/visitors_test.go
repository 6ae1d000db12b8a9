package load

import (
	"net/http"
	"net/http/httptest"
	"testing"
)

func TestOnlyReadsHaveVisitors(t *testing.T) {
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		switch r.URL.Path + " " + r.UserAgent() + r.Referer() {
		case "/key ab":
			http.Redirect(w, r, "/", http.StatusFound)
		case "/v1/keys ":
			w.WriteHeader(http.StatusCreated)
			w.Write([]byte(`{"keys":["a"]}`))
		}
	}))
	defer server.Close()
	var keys Keys
	if err := keys.Add("key"); err != nil {
		t.Fatal(err)
	}
	target := Target{Addrs: []string{server.URL}, Visitors: []string{"User-Agent: a\r\nReferer: b"}}
	for _, op := range []func() Operation{ReadLinks(&keys, 0), TakeKeys(1, false)} {
		run, err := Start(t.Context(), Config{Clients: 1, Count: 20, Connect: target.Connect(op)})
		if err != nil {
			t.Fatal(err)
		}
		if s := run.Wait(); s.Operations != 20 {
			t.Errorf("got %+v, want Operations = 20", s)
		}
	}
}
