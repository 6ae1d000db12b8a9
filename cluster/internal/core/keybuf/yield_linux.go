package keybuf

import "syscall"

// yieldCore lets the threads run that wait for this core. Otherwise Linux can leave a request
// waiting until the encoder's time slice ends. runtime.Gosched would only make way for goroutines.
func yieldCore() {
	_, _, _ = syscall.Syscall(syscall.SYS_SCHED_YIELD, 0, 0, 0) // it cannot fail
}
