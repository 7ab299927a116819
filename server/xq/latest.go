package xq

// Latest returns the latest entry for a value of a compacted stream, as an element of XRANGE's reply.
// It returns nil if there is none.
func (c Client) Latest(stream, value string) (entry any, err error) {
	entries, err := c.Do("XQ.LATEST", stream, value).Slice()
	if len(entries) == 0 {
		return nil, err
	}
	return entries[0], err
}
