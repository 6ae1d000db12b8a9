package lists

import (
	"slices"
	"strings"
	"testing"

	"google.golang.org/protobuf/proto"
	"pgregory.net/rapid"

	"github.com/kgs-cluster/kgs/fsm/pb"
)

// A search in the encoded row finds what a search in the decoded link would.
func TestSearchInEncodedLinks(t *testing.T) {
	texts := rapid.StringOfN(rapid.RuneFrom([]rune("aAzZkäÄ\u212a:")), 0, 4, -1) // the Kelvin sign is an upper-case k
	rapid.Check(t, func(t *rapid.T) {
		key, text := texts.Draw(t, "key"), strings.ToLower(texts.Draw(t, "text"))
		link := &pb.Link{
			Url:       texts.Draw(t, "url"),
			Title:     texts.Draw(t, "title"),
			Tags:      rapid.SliceOfN(texts, 0, 3).Draw(t, "tags"),
			Owner:     text,
			CreatedAt: 'a',
			DeletedAt: rapid.Int64Range(0, 1).Draw(t, "deleted"),
		}
		want := link.DeletedAt == 0 &&
			slices.ContainsFunc(append([]string{key, link.Url, link.Title}, link.Tags...), func(field string) bool {
				plain := strings.NewReplacer("ä", "a").Replace
				return strings.Contains(plain(strings.ToLower(field)), plain(text))
			})
		row, _ := proto.Marshal(link)
		search := newLinkSearch(text)
		if deleted, match, err := search.check([]byte(key), row); err != nil ||
			match != want ||
			deleted != (link.DeletedAt != 0) {
			t.Fatalf("got %v, %v, %v; want %v, %v and no error",
				deleted, match, err, link.DeletedAt != 0, want)
		}
		if _, _, err := search.check([]byte(key), row[:len(row)-1]); err == nil && link.DeletedAt == 0 {
			t.Fatal("a truncated row is accepted")
		}
	})
}
