package batch

// Trim re-encodes b, one complete batch of any magic, with its own codec and without the records below source offset from. It
// returns no batch if no record remains.
func (c *Codecs) Trim(b []byte, from int64, maxBytes int32) ([]Built, error) {
	h, err := Parse(b)
	if err != nil {
		return nil, err
	}
	rs, err := c.AppendRecords(nil, b, from)
	if err != nil {
		return nil, err
	}
	return c.Encode(rs, h.Codec(), maxBytes)
}
