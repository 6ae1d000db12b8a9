package linkjson

import (
	"slices"
	"unicode/utf8"

	"github.com/kgs-cluster/kgs/httpapi/internal/web/problem"
	"github.com/kgs-cluster/kgs/internal/shortener/tagname"
)

// CleanTags returns the tags for a link: clean, in their order and without duplicates. The
// limit applies before that.
func CleanTags(tags []string) ([]string, error) { return checkTags(tags, tagname.Clean) }

// FilterTags is CleanTags for the tags by which a request selects links. It keeps a valid tag as typed,
// because an older release may have stored that spelling. The filter also matches the tag's clean form.
func FilterTags(tags []string) ([]string, error) {
	return checkTags(tags, func(tag string) string {
		if checkTag(tag) == nil {
			return tag
		}
		return tagname.Clean(tag)
	})
}

func checkTags(tags []string, spell func(string) string) (checked []string, err error) {
	if len(tags) > MaxTags {
		return nil, problem.Field("tags").Invalidf("at most %d", MaxTags)
	}

	for _, typed := range tags {
		tag := spell(typed)
		if tag == "" && typed != "" {
			return nil, problem.Invalidf("tag %.80q: want a visible character", typed).About("tags")
		}
		if err := checkTag(tag); err != nil {
			return nil, err
		}
		if !slices.Contains(checked, tag) {
			checked = append(checked, tag)
		}
	}

	return checked, nil
}

func checkTag(tag string) error {
	if n := utf8.RuneCountInString(tag); n < 1 || n > MaxTag {
		return problem.Invalidf("tag %.80q: want 1 to %d characters", tag, MaxTag).About("tags")
	}
	if !tagname.IsPrintable(tag) {
		return problem.Invalidf("tag %q: only printable characters", tag).About("tags")
	}
	return nil
}
