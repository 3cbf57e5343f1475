package apexkv

import (
	"context"
	"net"
	"syscall"
	"testing"
	"time"
)

func TestEveryAddressOfANameIsTried(t *testing.T) {
	_, port, _ := net.SplitHostPort(startNode(t))
	silent := must(net.Listen("tcp", "127.0.0.2:"+port))
	defer silent.Close()
	// A listener whose queue is full ignores new connections, like a machine that is off.
	off := must(net.Listen("tcp", "127.0.0.3:"+port)).(*net.TCPListener)
	defer off.Close()
	_ = must(off.SyscallConn()).Control(func(fd uintptr) { _ = syscall.Listen(int(fd), 0) })
	defer must(net.Dial("tcp", off.Addr().String())).Close()

	for _, first := range []string{"127.0.0.2", "127.0.0.3"} {
		client := must(NewWithOptions([]string{"kv.test:" + port}, Options{ConnectTimeout: 300 * time.Millisecond}))
		client.links[0].dialer.lookup = func(context.Context, string) ([]string, error) {
			return []string{first, "127.0.0.1"}, nil
		}
		if err := client.Put("k", "v"); err != nil {
			t.Errorf("behind %s: %v", first, err)
		}
		_ = client.Close()
	}
}
