package serve

import (
	"errors"
	"fmt"
	"net/netip"
	"strings"

	"github.com/hashicorp/go-hclog"
	"github.com/spf13/pflag"

	"github.com/kgs-cluster/kgs/httpapi"
)

// limitFlags limit what clients can request from a node, and define how clients are told apart.
type limitFlags struct {
	rate, misses   float64
	guesses        float64
	trustedProxies []string
	webhookAllow   []string
	connections    int
}

func (f *limitFlags) register(flags *pflag.FlagSet) {
	flags.Float64Var(&f.rate, "rate-limit", 0, "requests per second under /v1 and /rest/v3 that this node accepts from one client (a token, or an address without one); 0: no limit")
	flags.Float64Var(&f.misses, "miss-limit", 0, "unknown keys per second that one address may request before this node refuses its redirects; 0: no limit")
	flags.Float64Var(&f.guesses, "guess-limit", 0, "codes per second that one client (a token, or an address without one) may try at this node although they were not issued; 0: 10 in each key space, and more the smaller its share of valid codes is")
	flags.IntVar(&f.connections, "max-connections", 16_384, "maximum number of open client connections on each port; further ones displace idle ones, or wait")
	flags.StringSliceVar(&f.trustedProxies, "trusted-proxies", nil, "`CIDR,...` of proxies whose X-Forwarded-For, X-Forwarded-Host, X-Forwarded-Proto and Forwarded are trusted (default: none, but any client may then state its scheme)")
	flags.StringSliceVar(&f.webhookAllow, "webhook-allow", nil, "`CIDR,...` of private networks to which webhooks may send; the same on every node (default: only public addresses)")
}

// applyTo sets the limits in c. It reports all mistakes at once.
func (f *limitFlags) applyTo(c *httpapi.Config) error {
	faults := []error{checkRate("--rate-limit", f.rate), checkRate("--miss-limit", f.misses)}
	c.RateLimit = f.rate
	c.MissLimit = f.misses
	c.MaxConns = f.connections
	c.GuessLimit = f.guesses
	if f.guesses != 0 && !(f.guesses >= httpapi.MinRate && f.guesses <= httpapi.MaxRate) {
		faults = append(faults, fmt.Errorf("--guess-limit %v: want %v to %d per second", f.guesses, httpapi.MinRate, httpapi.MaxRate))
	}
	if f.connections < 0 {
		faults = append(faults, fmt.Errorf("--max-connections %d: want a number above 0", f.connections))
	}

	networks := func(flag string, texts []string) (all []netip.Prefix) {
		for _, text := range texts {
			if network, err := parseNetwork(flag, strings.TrimSpace(text)); err != nil {
				faults = append(faults, err)
			} else {
				all = append(all, network)
			}
		}
		return all
	}

	c.TrustedProxies, c.WebhookAllow = networks("--trusted-proxies", f.trustedProxies), networks("--webhook-allow", f.webhookAllow)
	return errors.Join(faults...)
}

func (f *limitFlags) check() error { return f.applyTo(&httpapi.Config{}) }

func checkRate(flag string, rate float64) error {
	if rate == 0 || rate >= httpapi.MinRate && rate <= httpapi.MaxRate {
		return nil
	}
	return fmt.Errorf("%s %v: want %v to %d per second, or 0 for no limit", flag, rate, httpapi.MinRate, httpapi.MaxRate)
}

// parseNetwork parses a network or a single address.
func parseNetwork(flag, text string) (netip.Prefix, error) {
	if address, err := netip.ParseAddr(text); err == nil && address.Zone() == "" {
		address = address.Unmap()
		return netip.PrefixFrom(address, address.BitLen()), nil
	}
	network, err := netip.ParsePrefix(text)
	if err != nil || network.Addr().Is4In6() {
		return netip.Prefix{}, fmt.Errorf("%s %q: want networks or addresses such as 10.0.0.0/8 or 2001:db8::7, separated by commas", flag, text)
	}
	return network, nil
}

// ownFiles is about how many files a node opens besides client connections, mostly for the store.
const ownFiles = 1536

// fitConnections lowers the connection limit to what the process may open, because a node stops
// if it cannot open its own files.
func fitConnections(most int, log hclog.Logger) int {
	files, err := maxOpenFiles()
	if err != nil || uint64(most)+ownFiles <= files {
		return most
	}
	fit := max(int(files)-ownFiles, int(files)/2)
	if fit < most {
		log.Warn("the limit of open files (ulimit -n) allows fewer client connections than --max-connections", "connections", fit, "files", files)
		most = fit
	}
	return most
}
