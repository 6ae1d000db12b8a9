package traces

import (
	"crypto/tls"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"os"
	"slices"
	"strconv"
	"strings"
	"time"

	sdktrace "go.opentelemetry.io/otel/sdk/trace"
	"golang.org/x/net/http/httpguts"

	"github.com/kgs-cluster/kgs/cluster/certs"
	"github.com/kgs-cluster/kgs/cmd/kgs/internal/terminal/settings"
	"github.com/kgs-cluster/kgs/internal/textfile"
)

// This file reads the environment variables that OpenTelemetry specifies for an OTLP exporter. As the
// specification requires, an empty variable counts as unset, and an invalid value is ignored with a warning.
//
// The OpenTelemetry library can read these variables itself, but we do not rely on that, for two reasons. First, 'kgs
// config print' could not show the library's warnings. Second, if the library cannot load a certificate, it just
// continues without the certificate.

const (
	tracesPrefix   = "OTEL_EXPORTER_OTLP_TRACES_"
	generalPrefix  = "OTEL_EXPORTER_OTLP_"
	defaultTimeout = 10 * time.Second
)

// variable is a setting with the name under which the user has set it.
type variable struct{ name, value string }

func lookup(name string) variable { return variable{name, strings.TrimSpace(os.Getenv(name))} }

// option returns an option of the exporter: that for traces, or else that for all signals.
func option(name string) variable {
	if v := lookup(tracesPrefix + name); v.value != "" {
		return v
	}
	return lookup(generalPrefix + name)
}

// collector says where and how to send traces.
type collector struct {
	url     *url.URL // nil: nowhere
	headers http.Header
	gzip    bool
	timeout time.Duration // of one request; 0: none
	tls     *tls.Config

	batching []sdktrace.BatchSpanProcessorOption
	warnings []string
}

// findCollector reads the environment. flag is the value of --otlp-endpoint. It reads no files.
func findCollector(flag string) (c collector, err error) {
	endpoint := option("ENDPOINT")
	if flag != "" {
		endpoint = variable{"--otlp-endpoint", flag}
	}

	if endpoint.value == "" {
		if v := lookup("OTEL_TRACES_EXPORTER"); strings.EqualFold(v.value, "otlp") {
			c.warnf("%s is otlp, but there is no collector: set --otlp-endpoint", v.name)
		}
		return c, nil
	}

	if off := c.offSwitch(); off != "" {
		if flag != "" {
			c.warnf("--otlp-endpoint has no effect, because %s turns traces off", off)
		}
		return c, nil
	}

	// A platform sets these variables for every process in a pod or a build, so they must not stop a node.
	if v := option("PROTOCOL"); flag == "" && strings.EqualFold(v.value, "grpc") {
		c.warnf("%s is grpc, which kgs does not speak, so it sends no traces: set --otlp-endpoint to a collector for HTTP", v.name)
		return c, nil
	}

	to, err := url.Parse(endpoint.value)
	if err != nil || to.Scheme != "http" && to.Scheme != "https" || to.Host == "" {
		err = fmt.Errorf("%s %q: want a URL such as http://127.0.0.1:4318", endpoint.name, settings.WithoutPassword(endpoint.value))
		if flag != "" {
			return c, err
		}
		c.warnf("%v; kgs sends no traces", err)
		return c, nil
	}
	if !strings.HasPrefix(endpoint.name, tracesPrefix) {
		to = to.JoinPath("v1/traces")
	}

	c.url = to
	c.headers = c.readHeaders()
	c.timeout = c.milliseconds(option("TIMEOUT"), 0, int(defaultTimeout.Milliseconds()))
	c.gzip = c.choice(option("COMPRESSION"), "gzip", "none") == "gzip"
	c.choice(option("PROTOCOL"), "http/protobuf")
	c.batching = c.readBatching()
	c.checkAttributes()
	return c, nil
}

func (c *collector) warnf(format string, args ...any) {
	c.warnings = append(c.warnings, fmt.Sprintf(format, args...))
}

// choice returns the value of v in lower case if it is known, and otherwise "".
func (c *collector) choice(v variable, known ...string) string {
	value := strings.ToLower(v.value)
	if value != "" && !slices.Contains(known, value) {
		c.warnf("%s %q is ignored: want %s", v.name, v.value, strings.Join(known, " or "))
		return ""
	}
	return value
}

// offSwitch returns the name of the variable that turns traces off, or "".
func (c *collector) offSwitch() string {
	if v := lookup("OTEL_SDK_DISABLED"); c.choice(v, "true", "false") == "true" {
		return v.name
	}
	v := lookup("OTEL_TRACES_EXPORTER")
	for exporter := range strings.SplitSeq(v.value, ",") {
		if c.choice(variable{v.name, strings.TrimSpace(exporter)}, "otlp", "none") == "none" {
			return v.name
		}
	}
	return ""
}

func (c *collector) readHeaders() http.Header {
	v, header := option("HEADERS"), http.Header{}
	for i, pair := range strings.Split(v.value, ",") {
		name, value, ok := strings.Cut(pair, "=")
		name = strings.TrimSpace(name)
		value, err := url.PathUnescape(strings.TrimSpace(value))
		if ok && err == nil && httpguts.ValidHeaderFieldName(name) && httpguts.ValidHeaderFieldValue(value) {
			header.Set(name, value)
		} else if strings.TrimSpace(pair) != "" { // it may contain a secret
			c.warnf("header %d of %s is ignored: want NAME=VALUE, with %%25 for a percent sign and %%2C for a comma", i+1, v.name)
		}
	}
	return header
}

// checkAttributes warns of the attributes that the SDK leaves out. An empty one is no mistake:
// "a=b,$MORE" yields it.
func (c *collector) checkAttributes() {
	v := lookup("OTEL_RESOURCE_ATTRIBUTES")
	for i, pair := range strings.Split(v.value, ",") {
		name, _, ok := strings.Cut(pair, "=")
		isValid := ok && strings.TrimSpace(name) != ""
		if !isValid && strings.TrimSpace(pair) != "" {
			c.warnf("attribute %d of %s is ignored: want NAME=VALUE, with %%2C for a comma", i+1, v.name)
		}
	}
}

// readBatching reads OTEL_BSP_... in place of the SDK, which panics at a negative size and
// spins without a delay.
func (c *collector) readBatching() []sdktrace.BatchSpanProcessorOption {
	queue := c.number(lookup("OTEL_BSP_MAX_QUEUE_SIZE"), "spans", 1, sdktrace.DefaultMaxQueueSize)
	batch := c.number(lookup("OTEL_BSP_MAX_EXPORT_BATCH_SIZE"), "spans", 1, sdktrace.DefaultMaxExportBatchSize)
	delay := c.milliseconds(lookup("OTEL_BSP_SCHEDULE_DELAY"), 1, sdktrace.DefaultScheduleDelay)
	timeout := c.milliseconds(lookup("OTEL_BSP_EXPORT_TIMEOUT"), 0, sdktrace.DefaultExportTimeout)

	return []sdktrace.BatchSpanProcessorOption{
		sdktrace.WithMaxQueueSize(queue),
		sdktrace.WithMaxExportBatchSize(min(batch, queue)),
		sdktrace.WithBatchTimeout(delay),
		sdktrace.WithExportTimeout(timeout),
	}
}

func (c *collector) milliseconds(v variable, least, fallback int) time.Duration {
	return time.Duration(c.number(v, "milliseconds", least, fallback)) * time.Millisecond
}

// number returns the value of v, or fallback if it is unset or invalid.
func (c *collector) number(v variable, unit string, least, fallback int) int {
	n, err := strconv.ParseInt(v.value, 10, 32)
	if err == nil && int(n) >= least {
		return int(n)
	}
	if v.value != "" {
		c.warnf("%s %q is ignored: want a number of %s, at least %d", v.name, v.value, unit, least)
	}
	return fallback
}

// loadTLS reads the certificates for a collector with HTTPS.
func (c *collector) loadTLS() error {
	ca, cert, key := option("CERTIFICATE"), option("CLIENT_CERTIFICATE"), option("CLIENT_KEY")
	if c.url.Scheme != "https" {
		if ca.value+cert.value+key.value != "" {
			c.warnf("the certificates for traces are ignored, because the URL of the collector does not start with https")
		}
		return nil
	}

	c.tls = &tls.Config{}
	if ca.value != "" {
		pem, err := textfile.ReadPEM(ca.value)
		if err == nil {
			c.tls.RootCAs, err = certs.Roots(pem)
		}
		if err != nil {
			return fmt.Errorf("%s: %w", ca.name, err)
		}
	}

	if cert.value == "" && key.value == "" {
		return nil
	}

	pair, err := textfile.KeyPair(cert.value, key.value)
	if cert.value == "" || key.value == "" {
		err = errors.New("set both or none")
	}
	if err != nil {
		return fmt.Errorf("%s and %s: %w", cert.name, key.name, err)
	}

	c.tls.Certificates = []tls.Certificate{pair}
	return nil
}
