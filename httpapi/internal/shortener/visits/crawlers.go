package visits

import (
	"regexp"
	"strings"
	"sync"
)

// The module crawlerdetect compiles its patterns before main, which would double the cost of every command.
// So only a test imports it, and copies its lists to crawlers_lists.go.
var crawlers, browserWords = anyLine(crawlerPatterns), anyLine(browserPatterns)

// anyLine returns a function that compiles the patterns, one per line, at its first call.
func anyLine(patterns string) func() *regexp.Regexp {
	return sync.OnceValue(func() *regexp.Regexp {
		return regexp.MustCompile("(?i)(" + strings.ReplaceAll(patterns, "\n", "|") + ")")
	})
}

// isListedCrawler reports whether CrawlerDetect lists a User-Agent.
func isListedCrawler(header string) bool {
	return crawlers().MatchString(browserWords().ReplaceAllString(strings.TrimSpace(header), ""))
}
