package kafkatest

// Refuse closes the relay's connections and its ports, as if the brokers had been killed. Frames that it holds are lost.
func (r *Relay) Refuse() {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.refusing = true
	for _, l := range r.listeners {
		l.Close()
	}
	for c := range r.conns {
		c.Close()
	}
	clear(r.conns)
	r.releaseLocked()
}

// Silence holds all requests and responses, and leaves the connections open, as a network partition does.
func (r *Relay) Silence() {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.silence == nil {
		r.silence = make(chan struct{})
	}
}

// Restore ends Refuse and Silence.
func (r *Relay) Restore() {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.releaseLocked()
	if !r.refusing {
		return
	}
	r.refusing = false
	for broker, l := range r.listeners {
		r.listenLocked(broker, l.Addr().String())
	}
}

// OnRequest has the relay call f before it forwards each later request. f may call Refuse. nil ends that.
func (r *Relay) OnRequest(f func()) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.onRequest = f
}

func (r *Relay) releaseLocked() {
	if r.silence != nil {
		close(r.silence)
		r.silence = nil
	}
}

// waitOutSilence waits while the relay is silent.
func (r *Relay) waitOutSilence() {
	r.mu.Lock()
	silence := r.silence
	r.mu.Unlock()
	if silence != nil {
		<-silence
	}
}
