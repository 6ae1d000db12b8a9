package refmodel

const pageSize = 1 << 14

// slots is an array with a number for each position of a key space, 0 at first. A recovery
// burns billions of positions alike, so a page whose numbers are all equal stores only one.
type slots struct {
	pages []page            // from position 0 on
	far   map[uint64]uint32 // the numbers above the pages, without zeros: aliases lie anywhere
}

type page struct {
	all  uint32
	each *[pageSize]uint32 // nil if every position has the number all
}

// end returns the first position above the pages.
func (s *slots) end() uint64 { return uint64(len(s.pages)) * pageSize }

func (s *slots) get(pos uint64) uint32 {
	if pos >= s.end() {
		return s.far[pos]
	}
	p := s.pages[pos/pageSize]
	if p.each != nil {
		return p.each[pos%pageSize]
	}
	return p.all
}

// span returns the number at pos, and an end up to which the following positions have it too. The end is
// at most limit, which must be above pos.
func (s *slots) span(pos, limit uint64) (n uint32, to uint64) {
	n = s.get(pos)
	if pos >= s.end() {
		return n, pos + 1
	}

	to = min(limit, (pos/pageSize+1)*pageSize)
	if each := s.pages[pos/pageSize].each; each != nil {
		for i, other := range each[pos%pageSize:][:to-pos] {
			if other != n {
				return n, pos + uint64(i)
			}
		}
	}
	return n, to
}

func (s *slots) set(pos uint64, n uint32) {
	if pos == s.end() {
		s.grow(pos + 1)
	}
	switch {
	case pos < s.end():
		p := &s.pages[pos/pageSize]
		if p.each == nil {
			p.each = new([pageSize]uint32)
			for i := range p.each {
				p.each[i] = p.all
			}
		}
		p.each[pos%pageSize] = n
	case n == 0:
		delete(s.far, pos)
	default:
		s.far[pos] = n
	}
}

// grow extends the pages to at least the positions below to. It changes no number.
func (s *slots) grow(to uint64) {
	if to <= s.end() {
		return
	}
	s.pages = append(s.pages, make([]page, (to-s.end()+pageSize-1)/pageSize)...)
	for pos, n := range s.far {
		if pos < s.end() {
			s.set(pos, n)
			delete(s.far, pos)
		}
	}
}

// fill replaces the zeros in [from, to) with n, and returns how many there were.
func (s *slots) fill(from, to uint64, n uint32) (filled uint64) {
	for pos := from; pos < to; {
		had, end := s.span(pos, to)
		switch {
		case had != 0:
			pos = end
		case end-pos == pageSize:
			s.pages[pos/pageSize] = page{all: n}
			pos, filled = end, filled+pageSize
		default:
			for ; pos < end; pos++ {
				s.set(pos, n)
				filled++
			}
		}
	}
	return filled
}

// visit calls fn with all spans in [from, to) whose number is not 0, in any order.
func (s *slots) visit(from, to uint64, fn func(from, to uint64, n uint32)) {
	for pos := from; pos < min(to, s.end()); {
		n, end := s.span(pos, to)
		if n != 0 {
			fn(pos, end, n)
		}
		pos = end
	}
	for pos, n := range s.far {
		if from <= pos && pos < to {
			fn(pos, pos+1, n)
		}
	}
}

// count returns how many numbers in [from, to) are not 0.
func (s *slots) count(from, to uint64) (count uint64) {
	s.visit(from, to, func(from, to uint64, _ uint32) { count += to - from })
	return count
}
