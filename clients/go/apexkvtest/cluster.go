// Package apexkvtest gives a test a simulated cluster, with time travel and faults on demand.
//
// It runs `kv test-server`. The variable APEX_KV names that program if it is not on the PATH, and
// APEX_TEST_SERVER the address of a test server that already runs. See docs/develop/testing.md.
package apexkvtest

import (
	"bufio"
	"cmp"
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"os/exec"
	"strconv"
	"strings"
	"testing"
	"time"
)

// Options has its defaults in its zero value.
type Options struct {
	Nodes        int    // Default: 3.
	Groups       int    // Default: 1.
	Seed         uint64 // Default: 1.
	Faults       string // Those that the seed draws: all, none, or a list. Default: none.
	RunningClock bool   // By default the clock is stopped.
}

// Cluster has the controls. Each returns when its effect is complete, or fails the test.
// Call them from the test's own goroutine.
type Cluster struct {
	Address string // 127.0.0.1:PORT, for all protocols.
	t       testing.TB
}

// Leader stands for the node that leads.
const Leader = 0

// Start returns an empty cluster, which stops with the test. A failing test logs its story.
func Start(t testing.TB, options Options) *Cluster {
	t.Helper()
	return reset(t, serve(t, options), options)
}

// EachSeed runs a subtest on an empty cluster for each seed from 1 to count, until one fails.
// Faults is "all" by default. The variable APEX_SEEDS replaces the seeds.
func EachSeed(t *testing.T, count int, options Options, test func(*testing.T, *Cluster)) {
	t.Helper()
	seeds := cmp.Or(os.Getenv("APEX_SEEDS"), fmt.Sprint("1..", count))
	from, to, _ := strings.Cut(seeds, "..")
	first, firstErr := strconv.ParseUint(from, 10, 63)
	last, lastErr := strconv.ParseUint(cmp.Or(to, from), 10, 63)
	if firstErr != nil || lastErr != nil || first == 0 || last < first {
		t.Fatalf("seeds are such as 7 or 1..50, not %s", seeds)
	}
	address := serve(t, options)
	options.Faults = cmp.Or(options.Faults, "all")
	for options.Seed = first; options.Seed <= last; options.Seed++ {
		run := func(t *testing.T) { test(t, reset(t, address, options)) }
		if !t.Run(fmt.Sprint("seed", options.Seed), run) {
			return
		}
	}
}

// Control runs any control by its words, and returns the answer.
func (c *Cluster) Control(words ...any) string {
	c.t.Helper()
	answer, err := ask(c.Address, words)
	if err != nil {
		c.t.Fatalf("TEST %v: %v", words, err)
	}
	return answer
}

// Story has the seed, and what clients and cluster have done.
func (c *Cluster) Story() string { return c.Control("STORY") }

// Advance moves the cluster's clock on.
func (c *Cluster) Advance(by time.Duration) { c.Control("ADVANCE", by.Milliseconds()) }

// Stop crashes a node, or the [Leader].
func (c *Cluster) Stop(node int) { c.onNode("STOP", node) }

// Restart crashes a node or the [Leader], and starts it again.
func (c *Cluster) Restart(node int) { c.onNode("RESTART", node) }

// Isolate cuts a node or the [Leader] off from the others.
func (c *Cluster) Isolate(node int) { c.onNode("ISOLATE", node) }

// StartNodes starts all nodes that are stopped.
func (c *Cluster) StartNodes() { c.Control("START") }

// CloseConnections closes those of all clients.
func (c *Cluster) CloseConnections() { c.Control("CLOSE") }

// FillDisk makes the nodes refuse writes that need more space.
func (c *Cluster) FillDisk() { c.Control("FILL-DISK") }

// Heal ends all faults, also those that the seed draws.
func (c *Cluster) Heal() { c.Control("HEAL") }

// Target chooses the commands that a fault meets. Without one, it meets the next write.
type Target []any

// On chooses the commands that contain this text, such as a name or a key.
func On(text string) Target { return Target{"ON", text} }

// Times makes a fault meet that many commands.
func Times(count int) Target { return Target{"TIMES", count} }

// LoseAnswer runs a command, and closes its connection in place of the answer.
func (c *Cluster) LoseAnswer(targets ...Target) { c.order(targets, "LOSE-ANSWER") }

// LoseRequest closes a command's connection before the command arrives.
func (c *Cluster) LoseRequest(targets ...Target) { c.order(targets, "LOSE-REQUEST") }

// LoseLeader crashes the leader while a write is in its log, but not committed.
func (c *Cluster) LoseLeader(targets ...Target) { c.order(targets, "LOSE-LEADER") }

// ExpireLock ends a lock just before a command of its holder.
func (c *Cluster) ExpireLock(targets ...Target) { c.order(targets, "EXPIRE-LOCK") }

// Refuse answers a command as an overloaded node does.
func (c *Cluster) Refuse(targets ...Target) { c.order(targets, "REFUSE") }

// Delay holds a command back until the cluster's clock has moved on by so much.
func (c *Cluster) Delay(by time.Duration, targets ...Target) {
	c.order(targets, "DELAY", by.Milliseconds())
}

func (c *Cluster) order(targets []Target, words ...any) {
	for _, target := range targets {
		words = append(words, target...)
	}
	c.Control(words...)
}

func (c *Cluster) onNode(name string, node int) {
	if node == Leader {
		c.Control(name)
	} else {
		c.Control(name, node)
	}
}

func reset(t testing.TB, address string, options Options) *Cluster {
	t.Helper()
	cluster := &Cluster{Address: address, t: t}
	clock := "stopped"
	if options.RunningClock {
		clock = "running"
	}
	seed, faults := cmp.Or(options.Seed, 1), cmp.Or(options.Faults, "none")
	cluster.Control("RESET", "SEED", seed, "FAULTS", faults, "CLOCK", clock)
	t.Cleanup(func() {
		if t.Failed() {
			t.Logf("the story of the test cluster:\n%s", cluster.Story())
		}
	})
	return cluster
}

// serve returns a server's address. The server ends with its input, so it never outlives this process.
func serve(t testing.TB, options Options) string {
	t.Helper()
	if address := os.Getenv("APEX_TEST_SERVER"); address != "" {
		return address
	}
	nodes := fmt.Sprint("--nodes=", cmp.Or(options.Nodes, 3))
	groups := fmt.Sprint("--groups=", cmp.Or(options.Groups, 1))
	program := cmp.Or(os.Getenv("APEX_KV"), "kv")
	server := exec.Command(program, "test-server", "--port=0", "--until-eof", nodes, groups)
	server.Stderr = os.Stderr
	input, inputErr := server.StdinPipe()
	output, outputErr := server.StdoutPipe()
	if err := errors.Join(inputErr, outputErr, server.Start()); err != nil {
		t.Fatalf("cannot run %s: install apex-kv, or set APEX_KV: %v", program, err)
	}
	t.Cleanup(func() {
		if err := errors.Join(input.Close(), server.Wait()); err != nil {
			t.Errorf("%s test-server: %v", program, err)
		}
	})
	var address string
	if _, err := fmt.Fscanf(output, "listening on %s\n", &address); err != nil {
		t.Fatalf("%s test-server did not start: see its error output", program)
	}
	return address
}

func ask(address string, words []any) (string, error) {
	link, err := net.Dial("tcp", address)
	if err != nil {
		return "", err
	}
	defer link.Close()
	request := fmt.Sprintf("*%d\r\n$4\r\nTEST\r\n", len(words)+1)
	for _, word := range words {
		text := fmt.Sprint(word)
		request += fmt.Sprintf("$%d\r\n%s\r\n", len(text), text)
	}
	if _, err := io.WriteString(link, request); err != nil {
		return "", err
	}
	reply := bufio.NewReader(link)
	head, err := reply.ReadString('\n')
	if err != nil {
		return "", err
	}
	head = strings.TrimSpace(head)
	length, err := strconv.Atoi(strings.TrimPrefix(head, "$"))
	if err != nil || length < 0 {
		return "", errors.New(strings.TrimPrefix(head, "-ERR "))
	}
	answer := make([]byte, length+2)
	_, err = io.ReadFull(reply, answer)
	return string(answer[:length]), err
}
