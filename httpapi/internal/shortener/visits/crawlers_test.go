package visits

import (
	"fmt"
	"reflect"
	"strings"
	"testing"

	"github.com/x-way/crawlerdetect"

	"github.com/kgs-cluster/kgs/test/support/check"
	"github.com/kgs-cluster/kgs/test/support/reference"
)

const listsFile = `// These lists are from github.com/x-way/crawlerdetect. LICENSE.crawlerdetect has the terms.

package visits

const crawlerPatterns = %s

const browserPatterns = %s
`

// After an update of the module, 'make reference' copies its lists.
func TestReferenceOfCrawlers(t *testing.T) {
	detector := reflect.ValueOf(crawlerdetect.New()).Elem()
	literal := func(field string) string {
		var patterns []string
		for _, pattern := range detector.FieldByName(field).Seq2() {
			patterns = append(patterns, pattern.String())
		}
		return "`" + strings.Join(patterns, "\n") + "`"
	}
	reference.CheckGo(t, "crawlers_lists.go", fmt.Sprintf(listsFile, literal("crawlers"), literal("exclusions")))
}

func TestCrawlersAreThoseOfTheModule(t *testing.T) {
	for _, header := range []string{
		"",
		"curl/7.54.0",
		" B0T ",
		"Mozilla/5.0 (compatible; Googlebot/2.1; +http://www.google.com/bot.html)",
		"Mozilla/5.0 (X11; Linux x86_64; rv:128.0) Gecko/20100101 Firefox/128.0",
		"Mozilla/5.0 (Linux; Android 9; CUBOT X19) AppleWebKit/537.36 (KHTML, like Gecko) Chrome/99.0 Mobile Safari/537.36",
	} {
		check.Equal(t, isListedCrawler(header), crawlerdetect.IsCrawler(header))
	}
}
