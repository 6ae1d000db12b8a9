package httpapi

import (
	"context"
	"time"
)

// If the server closes an idle connection while a request is on its way, the client cannot know whether the
// request had an effect. So during shutdown, connections stay open for a while, and each response asks the
// client to close its connection: by this header in HTTP/1.1, which net/http translates to a GOAWAY in
// HTTP/2.
var closeConnection = []string{"close"}

// lingerTime is how long connections stay open for a last request. Clients that are busy send one within this
// time.
const lingerTime = time.Second

// onShutdown calls hurry when the server shuts down, but never after forget has returned, because a
// ResponseWriter must not be used after its handler.
func (s *Server) onShutdown(hurry func()) (forget func()) {
	hurried := make(chan struct{})
	stop := context.AfterFunc(s.ending, func() {
		hurry()
		close(hurried)
	})
	return func() {
		if !stop() {
			<-hurried
		}
	}
}
