package store

import "errors"

// Cursor reads many rows of a View or Draft on one goroutine. Like a Batch, it reuses an
// iterator for its lookups, and its errors are sticky. It must be closed before its source.
type Cursor struct {
	from   pebbleReader
	lookup lookup
	err    error
}

// Cursor returns a Cursor of the View, which must be open.
func (v *View) Cursor() *Cursor { return &Cursor{from: v.snap} }

// Get returns the value of a row. The slice is valid until the next Get.
func (c *Cursor) Get(t Table, key []byte) (value []byte, ok bool) {
	if c.err == nil {
		value, ok, c.err = c.lookup.get(c.from, t, key)
	}
	return value, ok
}

// Scan is like DB.Scan. fn may use the Cursor.
func (c *Cursor) Scan(t Table, from, to []byte, fn func(key, value []byte) bool) {
	if c.err != nil {
		return
	}
	if err := scanRows(c.from, t, from, to, fn); err != nil {
		c.err = err
	}
}

// Err returns the first error, or nil.
func (c *Cursor) Err() error { return c.err }

// Close releases the Cursor and returns its first error.
func (c *Cursor) Close() error {
	if err := c.lookup.close(); err != nil {
		c.err = errors.Join(c.err, err)
	}
	return c.err
}
