//go:build linux

package cluster

import (
	"encoding/binary"
	"errors"
	"fmt"
	"net"
	"strconv"
	"syscall"
	"time"
)

// Sockets are those of some processes of this machine, each with its process, as they were
// when one was looked for that was not among them. Where many connect at a time all but the
// first are found without another look at all files of all processes.
type Sockets map[string]int

// Dialler tells which of some processes has dialled a TCP connection that was accepted
// here. It asks the kernel for that one socket (sock_diag(7)), since all of them in
// /proc/net/tcp may be very many.
func (s *Sockets) Dialler(accepted net.Conn, pids []int) (pid int, err error) {
	inode, err := inodeOf(accepted.RemoteAddr(), accepted.LocalAddr())
	if err != nil {
		return 0, err
	}
	if inode == "0" { // nobody has the socket any more, and there is no need to look at those of all
		return 0, errHungUp
	}
	if pid, known := (*s)[inode]; known {
		return pid, nil
	}
	*s = Sockets{}
	for _, pid := range pids {
		inodes, _ := socketInodes(pid) // one that has ended has none
		for i := range inodes {
			(*s)[i] = pid
		}
	}
	if pid, known := (*s)[inode]; known {
		return pid, nil
	}
	return 0, fmt.Errorf("socket %s belongs to none of the processes %v", inode, pids)
}

var errHungUp = errors.New("who dialled has hung up")

// What the kernel's headers call these, and where the inode stands in its answer.
const (
	netlinkSockDiag  = 4
	sockDiagByFamily = 20
	noCookie         = 0xffffffff
	inodeAt          = 16 + 4 + 48 + 16
)

// inodeOf is the inode of the socket of this machine that is bound to local and
// connected to remote, both IPv4.
func inodeOf(local, remote net.Addr) (string, error) {
	from, ok1 := local.(*net.TCPAddr)
	to, ok2 := remote.(*net.TCPAddr)
	if !ok1 || !ok2 || from.IP.To4() == nil || to.IP.To4() == nil {
		return "", fmt.Errorf("%v and %v are no IPv4 addresses", local, remote)
	}
	// struct nlmsghdr, then struct inet_diag_req_v2
	b := binary.NativeEndian.AppendUint32(nil, 16+56)
	b = binary.NativeEndian.AppendUint16(b, sockDiagByFamily)
	b = binary.NativeEndian.AppendUint16(b, syscall.NLM_F_REQUEST)
	b = append(b, make([]byte, 8)...)
	b = append(b, syscall.AF_INET, syscall.IPPROTO_TCP, 0, 0)
	b = binary.NativeEndian.AppendUint32(b, ^uint32(0)) // in any state
	b = binary.BigEndian.AppendUint16(b, uint16(from.Port))
	b = binary.BigEndian.AppendUint16(b, uint16(to.Port))
	b = append(append(b, from.IP.To4()...), make([]byte, 12)...)
	b = append(append(b, to.IP.To4()...), make([]byte, 12)...)
	b = binary.NativeEndian.AppendUint32(b, 0) // on any interface
	b = binary.NativeEndian.AppendUint32(binary.NativeEndian.AppendUint32(b, noCookie), noCookie)
	answer, err := askKernel(b)
	if err != nil {
		return "", err
	}
	if len(answer) < inodeAt+4 || binary.NativeEndian.Uint16(answer[4:]) != sockDiagByFamily {
		return "", errors.New("the kernel knows no such socket")
	}
	return strconv.FormatUint(uint64(binary.NativeEndian.Uint32(answer[inodeAt:])), 10), nil
}

func askKernel(request []byte) ([]byte, error) {
	fd, err := syscall.Socket(syscall.AF_NETLINK, syscall.SOCK_DGRAM|syscall.SOCK_CLOEXEC, netlinkSockDiag)
	if err != nil {
		return nil, err
	}
	defer syscall.Close(fd)
	limit := syscall.NsecToTimeval(time.Second.Nanoseconds())
	if err := syscall.SetsockoptTimeval(fd, syscall.SOL_SOCKET, syscall.SO_RCVTIMEO, &limit); err != nil {
		return nil, err
	}
	if err := syscall.Sendto(fd, request, 0, &syscall.SockaddrNetlink{Family: syscall.AF_NETLINK}); err != nil {
		return nil, err
	}
	answer := make([]byte, 4096)
	n, _, err := syscall.Recvfrom(fd, answer, 0)
	if err != nil {
		return nil, err
	}
	return answer[:n], nil
}
