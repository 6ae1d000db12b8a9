package linktable

import (
	"slices"

	"github.com/kgs-cluster/kgs/fsm/cmdset"
	"github.com/kgs-cluster/kgs/fsm/internal/schema"
	"github.com/kgs-cluster/kgs/fsm/pb"
	"github.com/kgs-cluster/kgs/store"
)

// addIndexes writes the index rows of a new link.
func (t *Table) addIndexes(key string, link *pb.Link) {
	t.urls.Add(key, link)
	for _, tag := range link.Tags {
		t.tx.AddIndexRow(store.LinkTags, schema.TagKey(tag, key))
	}
	if link.ExpiresAt != 0 {
		t.tx.AddIndexRow(store.LinkExpiry, schema.TimeKey(link.ExpiresAt, []byte(key)))
	}
}

func (t *Table) putExpiry(key string, link *pb.Link) {
	if link.ExpiresAt != 0 {
		t.tx.Batch.Put(store.LinkExpiry, schema.TimeKey(link.ExpiresAt, []byte(key)), nil)
	}
}

func (t *Table) deleteExpiry(key string, link *pb.Link) {
	if link.ExpiresAt != 0 {
		t.tx.Batch.Delete(store.LinkExpiry, schema.TimeKey(link.ExpiresAt, []byte(key)))
	}
}

// changeIndexes replaces the index rows of a changed link. Before command set 9, it also rewrites the rows of
// unchanged tags and of an unchanged expiry.
func (t *Table) changeIndexes(key string, old, link *pb.Link) {
	if !t.tx.Uses(cmdset.KeptIndexes) {
		t.deleteIndexes(key, old)
		t.urls.Put(key, link)
		t.putTags(key, link.Tags)
		t.putExpiry(key, link)
		return
	}

	t.urls.Delete(key, old) // command set 2 may have written the row in another form
	t.urls.Put(key, link)
	t.deleteTags(key, without(old.Tags, link.Tags))
	t.putTags(key, without(link.Tags, old.Tags))
	if link.ExpiresAt != old.ExpiresAt {
		t.deleteExpiry(key, old)
		t.putExpiry(key, link)
	}
}

func (t *Table) deleteIndexes(key string, link *pb.Link) {
	t.urls.Delete(key, link)
	t.deleteTags(key, link.Tags)
	t.deleteExpiry(key, link)
}

func (t *Table) putTags(key string, tags []string) {
	for _, tag := range tags {
		t.tx.Batch.Put(store.LinkTags, schema.TagKey(tag, key), nil)
	}
}

func (t *Table) deleteTags(key string, tags []string) {
	for _, tag := range slices.Compact(slices.Sorted(slices.Values(tags))) {
		t.tx.Batch.Delete(store.LinkTags, schema.TagKey(tag, key))
	}
}

func without(tags, others []string) []string {
	return slices.DeleteFunc(slices.Clone(tags), func(tag string) bool { return slices.Contains(others, tag) })
}
