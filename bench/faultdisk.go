//go:build linux

package main

import (
	"fmt"
	"os"
	"os/exec"
	"runtime"
	"strings"
	"sync"
	"sync/atomic"
	"time"
	"unsafe"

	"golang.org/x/sys/unix"
)

// faultyDisk delays the durable writes of one unmodified child process: fsync, fdatasync, and pwrite
// on a descriptor with O_DSYNC. It uses seccomp_unotify(2), which needs Linux 5.19 but no privileges.
type faultyDisk struct {
	delay  atomic.Int64  // nanoseconds
	closed chan struct{} // closed by close
	wg     sync.WaitGroup
}

// notification is struct seccomp_notif.
type notification struct {
	id     uint64
	thread uint32
	_      uint32
	call   int32
	_      [12]byte
	args   [6]uint64
}

// notificationReply is struct seccomp_notif_resp.
type notificationReply struct {
	id    uint64
	_     [12]byte
	flags uint32
}

// start starts cmd on the disk. The child inherits the filter from a thread that does nothing else.
// That thread is never unlocked, so it ends with its goroutine: at close,
// because its end sends Pdeathsig.
func (d *faultyDisk) start(cmd *exec.Cmd) error {
	started := make(chan error)
	d.wg.Go(func() {
		runtime.LockOSThread()
		listener, err := interceptSyncs()
		if err != nil {
			started <- fmt.Errorf("install a seccomp filter: %w", err)
			return
		}
		defer listener.Close()
		d.wg.Go(func() { d.serve(listener) })
		started <- cmd.Start()
		<-d.closed
	})
	return <-started
}

// close releases the disk after its process has exited.
func (d *faultyDisk) close() {
	close(d.closed)
	d.wg.Wait()
}

// interceptSyncs installs the filter on the calling thread.
func interceptSyncs() (listener *os.File, err error) {
	const ifEqual = unix.BPF_JMP | unix.BPF_JEQ | unix.BPF_K
	filter := []unix.SockFilter{
		{Code: unix.BPF_LD | unix.BPF_W | unix.BPF_ABS}, // the number of the system call
		{Code: ifEqual, K: unix.SYS_FSYNC, Jt: 3},
		{Code: ifEqual, K: unix.SYS_FDATASYNC, Jt: 2},
		{Code: ifEqual, K: unix.SYS_PWRITE64, Jt: 1},
		{Code: unix.BPF_RET, K: unix.SECCOMP_RET_ALLOW},
		{Code: unix.BPF_RET, K: unix.SECCOMP_RET_USER_NOTIF},
	}
	if err := unix.Prctl(unix.PR_SET_NO_NEW_PRIVS, 1, 0, 0, 0); err != nil {
		return nil, err
	}
	// As with a real disk, only a fatal signal interrupts the wait.
	const flags = unix.SECCOMP_FILTER_FLAG_NEW_LISTENER | unix.SECCOMP_FILTER_FLAG_WAIT_KILLABLE_RECV
	program := unix.SockFprog{Len: uint16(len(filter)), Filter: &filter[0]}
	fd, _, errno := unix.Syscall(unix.SYS_SECCOMP, unix.SECCOMP_SET_MODE_FILTER, flags, uintptr(unsafe.Pointer(&program)))
	if errno != 0 {
		return nil, errno
	}
	// With Go's poller, waiting for a call occupies no thread.
	err = unix.SetNonblock(int(fd), true)
	return os.NewFile(fd, "seccomp"), err
}

// serve resumes each intercepted call after the delay, until the listener is closed.
func (d *faultyDisk) serve(listener *os.File) {
	raw, _ := listener.SyscallConn() // fails only for a nil file
	_ = raw.Read(func(fd uintptr) (done bool) {
		for isReadable(fd) {
			var n notification
			if ioctl(fd, unix.SECCOMP_IOCTL_NOTIF_RECV, unsafe.Pointer(&n)) != 0 {
				continue // a signal has interrupted the call
			}
			if delay := time.Duration(d.delay.Load()); delay > 0 && n.isDurable() {
				time.AfterFunc(delay, func() { _ = raw.Control(n.resume) }) // does nothing after close
			} else {
				n.resume(fd)
			}
		}
		return false
	})
}

func isReadable(fd uintptr) bool {
	polled := []unix.PollFd{{Fd: int32(fd), Events: unix.POLLIN}}
	for {
		// The listener reports POLLERR if a signal interrupts the wait for its lock.
		if _, err := unix.Poll(polled, 0); err != unix.EINTR && polled[0].Revents&unix.POLLERR == 0 {
			return polled[0].Revents&unix.POLLIN != 0
		}
	}
}

func ioctl(fd, request uintptr, arg unsafe.Pointer) unix.Errno {
	for {
		if _, _, errno := unix.Syscall(unix.SYS_IOCTL, fd, request, uintptr(arg)); errno != unix.EINTR {
			return errno
		}
	}
}

// resume lets the kernel execute the call. That fails only if the process has been killed.
func (n *notification) resume(listener uintptr) {
	reply := notificationReply{id: n.id, flags: unix.SECCOMP_USER_NOTIF_FLAG_CONTINUE}
	_ = ioctl(listener, unix.SECCOMP_IOCTL_NOTIF_SEND, unsafe.Pointer(&reply))
}

// isDurable reports whether the call waits for the device, and not only for the page cache.
func (n *notification) isDurable() bool {
	if n.call != unix.SYS_PWRITE64 {
		return true
	}
	info, _ := os.ReadFile(fmt.Sprintf("/proc/%d/fdinfo/%d", n.thread, n.args[0])) // empty after a kill
	_, rest, _ := strings.Cut(string(info), "flags:")
	var flags int
	_, err := fmt.Sscanf(rest, "%o", &flags)
	return err == nil && flags&unix.O_DSYNC != 0
}
