package lua

import "strings"

// newMatcher reads the subject and the pattern from the arguments.
func (c *Call) newMatcher() (*matcher, error) {
	s, err := c.text(1)
	if err != nil {
		return nil, err
	}
	p, err := c.text(2)
	if err == nil {
		err = c.spend(len(p) / 8)
	}
	return &matcher{Call: c, s: s, p: p}, err
}

func stringFind(c *Call) error  { return c.search(true) }
func stringMatch(c *Call) error { return c.search(false) }

func (c *Call) search(find bool) error {
	m, err := c.newMatcher()
	if err != nil {
		return err
	}
	from, err := c.positionOr(3, 1)
	if err != nil {
		return err
	}
	from = min(max(absolute(from, len(m.s))-1, 0), len(m.s))
	if find && (c.arg(3).Truth() || !strings.ContainsAny(m.p, "^$*+?.([%-")) {
		if err := c.spend((len(m.s) - from) / 8); err != nil {
			return err
		}
		at := strings.Index(m.s[from:], m.p)
		if at < 0 {
			return c.Return(Value{})
		}
		return c.Return(Int(from+at+1), Int(from+at+len(m.p)))
	}
	anchored := strings.HasPrefix(m.p, "^")
	for ; from <= len(m.s); from++ {
		m.captures = m.captures[:0]
		to := m.match(from, flag(anchored))
		if m.err != nil {
			return m.err
		}
		if to >= 0 {
			c.out = c.out[:0]
			if find {
				c.out = append(c.out, Int(from+1), Int(to))
			}
			return m.appendCaptures(from, to, !find)
		}
		if anchored {
			break
		}
	}
	return c.Return(Value{})
}

func stringGmatch(c *Call) error {
	first, err := c.newMatcher()
	if err != nil {
		return err
	}
	s, p, from := first.s, first.p, 0
	return c.Return(c.newGoClosure(c.Args, func(c *Call) error {
		m := &matcher{Call: c, s: s, p: p}
		for ; from <= len(s); from++ {
			m.captures = m.captures[:0]
			to := m.match(from, 0)
			if m.err != nil {
				return m.err
			}
			if to < 0 {
				continue
			}
			begin := from
			from = to
			if to == begin {
				from++
			}
			c.out = c.out[:0]
			return m.appendCaptures(begin, to, true)
		}
		return c.Return(Value{})
	}))
}

func stringGsub(c *Call) error {
	m, err := c.newMatcher()
	if err != nil {
		return err
	}
	switch c.arg(2).Kind() {
	case Number, String, Function, Table:
	default:
		return c.wrongArg(3, "string/function/table expected")
	}
	limit, err := c.integerOr(4, len(m.s)+1)
	if err != nil {
		return err
	}
	anchored := strings.HasPrefix(m.p, "^")
	var b strings.Builder
	n, from := 0, 0
	for n < limit {
		m.captures = m.captures[:0]
		to := m.match(from, flag(anchored))
		if m.err != nil {
			return m.err
		}
		if to >= 0 {
			n++
			if err := m.replace(&b, from, to); err != nil {
				return err
			}
		}
		switch {
		case to > from:
			from = to
		case from < len(m.s):
			b.WriteByte(m.s[from])
			from++
		default:
			from++
		}
		if from > len(m.s) || anchored {
			break
		}
		if err := c.allocateGrown(b.Len()); err != nil {
			return err
		}
	}
	b.WriteString(m.s[min(from, len(m.s)):])
	if err := c.allocateText(b.Len()); err != nil {
		return err
	}
	return c.Return(Text(b.String()), Int(n))
}

// replace writes the replacement of a match.
func (m *matcher) replace(b *strings.Builder, from, to int) error {
	var v Value
	switch with := m.Args[2]; with.Kind() {
	case Number, String:
		text, _ := textOf(with)
		return m.template(b, text, from, to)
	case Table:
		key, err := m.captured(0, from, to)
		if err == nil {
			v, err = m.thread.index(with, key, 0)
		}
		if err != nil {
			return err
		}
	default:
		m.out = m.out[:0]
		if err := m.appendCaptures(from, to, true); err != nil {
			return err
		}
		var err error
		if v, err = first(m.Call.Call(with, m.out...)); err != nil {
			return err
		}
	}
	if !v.Truth() {
		b.WriteString(m.s[from:to])
		return nil
	}
	text, ok := textOf(v)
	if !ok {
		return m.Errorf("invalid replacement value (a %s)", v.Kind())
	}
	b.WriteString(text)
	return m.allocateGrown(b.Len())
}

// template writes a replacement in which %1 stands for a capture.
func (m *matcher) template(b *strings.Builder, text string, from, to int) error {
	for i := 0; i < len(text); i++ {
		if text[i] != '%' {
			b.WriteByte(text[i])
			continue
		}
		i++
		switch {
		case i == len(text):
			b.WriteByte(0)
		case !isDigit(text[i]):
			b.WriteByte(text[i])
		case text[i] == '0':
			b.WriteString(m.s[from:to])
		default:
			v, err := m.captured(int(text[i]-'1'), from, to)
			if err != nil {
				return err
			}
			part, _ := textOf(v)
			b.WriteString(part)
		}
		if err := m.allocateGrown(b.Len()); err != nil {
			return err
		}
	}
	return m.spend(len(text))
}
