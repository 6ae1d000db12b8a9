package visits

import (
	"net/http"
	"slices"
	"strings"
	"sync"

	"github.com/mileusna/useragent"
	"golang.org/x/time/rate"

	"github.com/kgs-cluster/kgs/httpapi/internal/shortener/device"
)

// agent is a parsed User-Agent.
type agent struct {
	bot             bool   // not a person with a browser
	uninvited       bool   // a bot that follows links on its own: a link preview, a crawler, a monitor
	tool            bool   // one of tools
	browser, system string // families, without versions
}

// agents caches parsed User-Agents, because parsing takes too long for a redirect.
type agents struct {
	mu    sync.RWMutex
	known map[string]agent

	searches *rate.Limiter // of the list of crawlers
}

const (
	maxAgents = 10_000
	maxAgent  = 512 // bytes; the beginning is enough to identify the family

	// These constants limit how often the node searches the list of crawlers for a User-Agent, because one search takes
	// a millisecond, as long as dozens of redirects. Caching the results is not enough. In-app browsers put their
	// device and build into the User-Agent, so a popular link sees more User-Agents than the cache holds.
	searchesPerSecond = 50
	searchBurst       = 500
)

// of parses a User-Agent. If too many new ones arrive and exact is false, it skips the list of
// crawlers and recognizes only the most common bots.
func (a *agents) of(header string, exact bool) agent {
	header = header[:min(len(header), maxAgent)]
	a.mu.RLock()
	found, ok := a.known[header]
	a.mu.RUnlock()
	if ok {
		return found
	}

	header = strings.Clone(header) // a substring would keep the whole header in memory
	if !exact && !a.searches.Allow() {
		return parseAgent(header, func(string) bool { return false })
	}

	found = parseAgent(header, isListedCrawler)
	a.mu.Lock()
	defer a.mu.Unlock()

	if a.known == nil || len(a.known) >= maxAgents {
		a.known = map[string]agent{}
	}

	a.known[header] = found
	return found
}

func parseAgent(header string, isCrawler func(string) bool) agent {
	parsed := useragent.Parse(header)
	used := device.Of(header)
	found := agent{browser: browserOf(header, parsed), system: used.System}
	onDevice := parsed.Desktop || parsed.Mobile || parsed.Tablet

	// Many bots name a browser first. Those that the list lacks usually call themselves
	// "compatible".
	lower := strings.ToLower(header)
	crawler := parsed.Bot ||
		!onDevice && strings.Contains(header, "compatible;") ||
		hasAny(lower, previewers) ||
		isCrawler(header)

	// Programs on computers name their system too, but only browsers start with Mozilla.
	found.bot = crawler ||
		!(onDevice || used.Class == device.Mobile || used.System != "" && strings.HasPrefix(header, "Mozilla/"))
	crawler = crawler || found.bot && hasAny(lower, chatServices)
	if crawler && strings.Contains(header, headless) {
		crawler = parseAgent(strings.ReplaceAll(header, headless, "Chrome"), isCrawler).uninvited
	}

	found.tool = isTool(lower, isCrawler)
	found.uninvited = crawler && !found.tool
	return found
}

func hasAny(text string, words []string) bool {
	return slices.ContainsFunc(words, func(word string) bool { return strings.Contains(text, word) })
}

// samsungMessages is the Firefox of 2013 for which Samsung's messaging app passes itself off.
const samsungMessages = "(x11; ubuntu; linux i686; rv:24.0) gecko/20100101 firefox/24.0"

// The list of crawlers lacks these, which fetch a link as soon as somebody pastes it.
var (
	previewers = []string{"cardyb", "fastmailua", "kakaotalk-scrap", "line-poker", "meta-external", "meta-webindexer", "steamchaturllookup", "url preview", samsungMessages}
	// The apps of these services have browsers with the same names. Only their servers name no
	// device.
	chatServices = []string{"akkoma", "bluesky", "friendica", "gotosocial", "lemmy", "mastodon", "misskey", "pleroma", "snapchat",
		"synapse", "tumblr", "valve/steam", "viber", "preview", "unfurl"}
)

// isTool reports whether a User-Agent in lower case names one of tools, and no bot that is
// built on it.
func isTool(header string, isCrawler func(string) bool) bool {
	words := strings.Fields(header)
	namesTool := func(word string) bool {
		name, _, _ := strings.Cut(word, "/")
		return slices.Contains(tools, name)
	}
	if len(words) == 0 ||
		!namesTool(words[0]) ||
		hasAny(header, []string{"bot", "crawl", "spider"}) ||
		hasAny(header, previewers) ||
		hasAny(header, chatServices) {
		return false
	}

	// Tools also name their libraries, their language and their home page.
	others := slices.DeleteFunc(words, func(word string) bool {
		return namesTool(strings.Trim(word, "()")) ||
			hasAny(word, []string{"libwww", "httpclient", "openssl", "github.com/"})
	})

	// Only bots give another address to contact. Some patterns of the list only match at the start.
	rest := strings.Join(others, " ")
	return rest == "" || !strings.Contains(rest, "+http") && !isCrawler("Mozilla/5.0 (; "+rest)
}

// headless is Chrome without a window. It is no crawler, because a person's script drives it.
const headless = "HeadlessChrome"

// tools are command-line programs and HTTP libraries, as they name themselves. They follow a
// link because their user asks them to.
var tools = strings.Fields("ahc aiohttp apache-httpclient aria2 axios curl dart faraday go-http-client got guzzlehttp " +
	"httpie java java-http-client jetty kgs libcurl libwww-perl lwp-request node node-fetch okhttp php postmanruntime python " +
	"python-httpx python-requests python-urllib python-urllib3 reqwest rest-client ruby symfony undici ureq wget " +
	"akka-http apache-httpasyncclient cpp-httplib elinks fasthttp go-resty hackney http-tiny http.rb httpurlconnection httr httr2 " +
	"jersey links lua-resty-http lynx mojolicious needle node-superagent pycurl r-curl reactornetty restsharp typhoeus wget2")

// IsPrefetch reports whether a browser requests a link before anyone has followed it.
func IsPrefetch(header http.Header) bool {
	for _, name := range []string{"Sec-Purpose", "Purpose", "X-Purpose", "X-Moz"} {
		for _, purpose := range header[name] {
			if strings.Contains(purpose, "prefetch") ||
				strings.Contains(purpose, "prerender") ||
				strings.Contains(purpose, "preview") {
				return true
			}
		}
	}
	return false
}

// IsUninvited reports whether a request comes from a prefetching browser, or from a bot that
// follows links on its own. Such a request must not use up a visit.
func (c *Counter) IsUninvited(r *http.Request) bool {
	return r.Method == http.MethodGet && (IsPrefetch(r.Header) || c.agents.of(r.UserAgent(), true).uninvited)
}

// IsTool reports whether a request comes from a known command-line program or HTTP library.
func (c *Counter) IsTool(r *http.Request) bool { return c.agents.of(r.UserAgent(), true).tool }
