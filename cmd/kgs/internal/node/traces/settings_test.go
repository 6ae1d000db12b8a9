package traces

import (
	"compress/gzip"
	"crypto/tls"
	"crypto/x509"
	"encoding/pem"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/hashicorp/go-hclog"
	tracepb "go.opentelemetry.io/proto/otlp/trace/v1"
	"google.golang.org/protobuf/proto"
)

// setEnv replaces all variables of OpenTelemetry. In a name, * stands for the prefix of the exporter's options.
func setEnv(t *testing.T, pairs ...string) {
	for _, pair := range os.Environ() {
		if name, _, _ := strings.Cut(pair, "="); strings.HasPrefix(name, "OTEL_") {
			t.Setenv(name, "")
		}
	}
	for _, pair := range pairs {
		name, value, _ := strings.Cut(pair, "=")
		t.Setenv(strings.Replace(name, "*", generalPrefix, 1), value)
	}
}

func TestSettings(t *testing.T) {
	const base, plain = "*ENDPOINT=http://c/", "http://c/v1/traces map[] false 10s"
	for _, c := range []struct{ flag, env, want, warning string }{
		{"", "", "", ""},
		{"", base, plain, ""},
		{"", "*ENDPOINT=http://c/otlp?tenant=1", "http://c/otlp/v1/traces?tenant=1 map[] false 10s", ""},
		{"", base + " *TRACES_ENDPOINT=http://t", "http://t map[] false 10s", ""},
		{"http://c", "*TRACES_ENDPOINT=http://t", plain, ""},
		{"", base + " OTEL_SDK_DISABLED=True", "", ""},
		{"", "*ENDPOINT=nonsense OTEL_SDK_DISABLED=true", "", ""},
		{"", base + " OTEL_SDK_DISABLED=1", plain, "OTEL_SDK_DISABLED"},
		{"http://c", "OTEL_TRACES_EXPORTER=none", "", "has no effect"},
		{"", base + " OTEL_TRACES_EXPORTER=console,otlp", plain, "console"},
		{"", "OTEL_TRACES_EXPORTER=otlp", "", "no collector"},
		{"", base + " *HEADERS=a=1 *TRACES_HEADERS=b=x%20y==,c=2,", "http://c/v1/traces map[B:[x y==] C:[2]] false 10s", ""},
		{"", base + " *HEADERS=a=1,key:secret,b=secret%0A", "http://c/v1/traces map[A:[1]] false 10s", "header 3 of"},
		{"", base + " *COMPRESSION=gzip *TIMEOUT=0", "http://c/v1/traces map[] true 0s", ""},
		{"", base + " *COMPRESSION=gzip *TRACES_COMPRESSION=none *TRACES_TIMEOUT=500", "http://c/v1/traces map[] false 500ms", ""},
		{"", base + " *COMPRESSION=zstd", plain, "zstd"},
		{"", base + " *TIMEOUT=5s", plain, "milliseconds"},
		{"", base + " *PROTOCOL=grpc", plain, "want http/protobuf"},
	} {
		setEnv(t, strings.Fields(c.env)...)
		to, err := findCollector(c.flag)
		got, warnings := "", strings.Join(to.warnings, "\n")
		if to.url != "" {
			got = fmt.Sprintln(to.url, to.headers, to.gzip, to.timeout)
		}
		if err != nil || strings.TrimSpace(got) != c.want || (warnings == "") != (c.warning == "") || !strings.Contains(warnings, c.warning) || strings.Contains(warnings, "secret") {
			t.Errorf("%q %s: %s, %v, warnings %q", c.flag, c.env, got, err, warnings)
		}
	}
}

// A span reaches a collector that has a private CA and wants a certificate, a key and gzip.
func TestDemandingCollector(t *testing.T) {
	received := make(chan string, 1)
	server := httptest.NewUnstartedServer(http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
		unpacked, err := gzip.NewReader(r.Body)
		if err != nil {
			t.Error(err)
			return
		}
		body, _ := io.ReadAll(unpacked)
		data := &tracepb.TracesData{}
		if err := proto.Unmarshal(body, data); err != nil {
			t.Error(err)
			return
		}
		received <- fmt.Sprintln(r.Header.Get("Api-Key"), r.Header.Get("Content-Encoding"), data.ResourceSpans[0].ScopeSpans[0].Spans[0].Name)
	}))
	server.TLS = &tls.Config{ClientAuth: tls.RequireAnyClientCert}
	server.StartTLS()
	defer server.Close()
	own := server.TLS.Certificates[0]
	key, err := x509.MarshalPKCS8PrivateKey(own.PrivateKey)
	if err != nil {
		t.Fatal(err)
	}
	file := filepath.Join(t.TempDir(), "both.pem")
	both := append(pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: own.Certificate[0]}), pem.EncodeToMemory(&pem.Block{Type: "PRIVATE KEY", Bytes: key})...)
	if err := os.WriteFile(file, both, 0o600); err != nil {
		t.Fatal(err)
	}
	f := &Flags{endpoint: server.URL}
	for _, wrong := range []string{"*CERTIFICATE=" + file + ".missing", "*CLIENT_KEY=" + file} {
		setEnv(t, wrong)
		if f.CheckFiles() == nil {
			t.Errorf("%s is accepted", wrong)
		}
	}

	setEnv(t, "*CERTIFICATE="+file, "*CLIENT_CERTIFICATE="+file, "*CLIENT_KEY="+file, "*TRACES_HEADERS=api-key=k", "*COMPRESSION=gzip", "OTEL_BSP_SCHEDULE_DELAY=1")
	tracer, end, err := f.Start(t.Context(), "n1", "v1", hclog.New(&hclog.LoggerOptions{Output: t.Output()}))
	if err != nil {
		t.Fatal(err)
	}
	defer end()
	_, span := tracer.Start(t.Context(), "request")
	span.End()
	select {
	case got := <-received:
		if got != "k gzip request\n" {
			t.Errorf("received %q", got)
		}
	case <-time.After(time.Minute):
		t.Error("nothing was received")
	}
}
