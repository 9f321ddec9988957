package parallel

import "sync"

// Mutex is for the few locks that are held across a request. On simulated time, a goroutine that waits for a sync.Mutex stops the
// clock, and with it the holder. The zero value is unlocked.
type Mutex struct {
	once sync.Once
	held chan struct{}
}

// Lock waits until the mutex is free, and takes it.
func (m *Mutex) Lock() {
	m.once.Do(func() { m.held = make(chan struct{}, 1) })
	m.held <- struct{}{}
}

// Unlock frees the mutex, which must be locked.
func (m *Mutex) Unlock() { <-m.held }
