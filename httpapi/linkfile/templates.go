package linkfile

import (
	"slices"
	"strings"

	"github.com/kgs-cluster/kgs/httpapi/client"
	"github.com/kgs-cluster/kgs/internal/lazy"
)

// noteTemplate is no refusal, because the target itself may fill in such a text, or ignore it.
const noteTemplate = "the target looks like a template, but kgs has no templates and fills in nothing: " +
	"visitors go to exactly that URL, so correct it if that is no page"

// template matches what other shorteners and web servers replace in a target: {{.Path}}, {*}, {name},
// ${name}, %s, $1 and :splat. The JSON in a query has quotes, and a GUID in braces is longer.
var template = lazy.Regexp(`\{\{.+\}\}|%7[Bb]%7[Bb].+%7[Dd]%7[Dd]|\{[\w*.-]{1,30}\}|%s|[/=]\$\d($|[/?&#])|/:splat\b`)

// templateSigns spare most URLs the regular expression.
var templateSigns = []string{"{", "%7", "%s", "$", "/:"}

func hasTemplate(link client.NewLink) bool {
	return isTemplate(link.URL) || slices.ContainsFunc(link.Rules, func(r client.Rule) bool { return isTemplate(r.URL) })
}

func isTemplate(target string) bool {
	hasSign := slices.ContainsFunc(templateSigns, func(sign string) bool { return strings.Contains(target, sign) })
	return hasSign && template().MatchString(target)
}
