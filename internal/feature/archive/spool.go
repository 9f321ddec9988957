package archive

import (
	"os"
	"sync"
)

// A restore needs a small commit for its document and for its records, and again to verify them. The spool keeps such objects as
// the store has them, so that each costs one request.
const (
	spoolMemory = 16 << 20
	spoolFile   = 1 << 30
)

// spool holds whole objects in memory, and then in a temporary file. It starts over when both are full. A nil spool holds nothing.
type spool struct {
	mu      sync.Mutex // guards the fields below
	objects map[string]spooled
	memory  []byte
	file    *os.File // nil until it is needed
	end     int64    // of the file
}

type spooled struct {
	at, size int64
	inFile   bool
}

func newSpool() *spool { return &spool{objects: make(map[string]spooled)} }

func (s *spool) add(name string, raw []byte) {
	if s == nil {
		return
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	size := int64(len(raw))
	if len(s.memory)+len(raw) > spoolMemory {
		if s.write(raw) {
			s.objects[name] = spooled{s.end - size, size, true}
			return
		}
		clear(s.objects)
		s.memory, s.end = s.memory[:0], 0
	}
	s.objects[name] = spooled{int64(len(s.memory)), size, false}
	s.memory = append(s.memory, raw...)
}

// write appends to the file, and reports whether there was room.
func (s *spool) write(raw []byte) bool {
	if s.file == nil {
		file, err := os.CreateTemp("", "lockstep-spool-")
		if err != nil {
			return false
		}
		s.file = file
		_ = os.Remove(file.Name()) // so that a killed process leaves nothing; close tries again where an open file keeps its name
	}
	if s.end+int64(len(raw)) > spoolFile {
		return false
	}
	_, err := s.file.WriteAt(raw, s.end)
	s.end += int64(len(raw))
	return err == nil
}

// read returns a copy of a range, which ends with the object.
func (s *spool) read(name string, at, size int64) (raw []byte, ok bool) {
	if s == nil {
		return nil, false
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	o, ok := s.objects[name]
	if !ok || at > o.size {
		return nil, false
	}
	raw = make([]byte, min(size, o.size-at))
	if !o.inFile {
		copy(raw, s.memory[o.at+at:])
		return raw, true
	}
	_, err := s.file.ReadAt(raw, o.at+at)
	return raw, err == nil
}

func (s *spool) close() error {
	if s == nil {
		return nil
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.file == nil {
		return nil
	}
	err := s.file.Close()
	_ = os.Remove(s.file.Name())
	return err
}
