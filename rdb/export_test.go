package rdb

// Value reads the whole value at once. Tests compare the methods that read it in pieces with it.
func (k *FileKey) Value() (v Value, err error) {
	d := k.decoder()
	switch k.Type() {
	case StreamType:
		v.Stream, err = k.Stream()
		return v, err
	case String:
		v.Text = d.string()
	default:
		v.Collection = d.collection(k.encoding())
	}
	if err := d.finish(); err != nil {
		return Value{}, err
	}
	return v, nil
}
