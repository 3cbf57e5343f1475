package apexkv

import (
	"bytes"
	"context"
	"crypto/sha1"
	"fmt"
	"slices"
	"strconv"
)

// Script is a Lua script for [Client.Eval]. Any client can run it.
type Script struct {
	source, sha string
	readOnly    bool
}

// NewScript takes the source of a script.
func NewScript(source string) Script {
	return Script{source: source, sha: fmt.Sprintf("%x", sha1.Sum([]byte(source)))}
}

// ReadOnly returns a form of the script that cannot write. It needs no session, and may be stale.
func (s Script) ReadOnly() Script {
	s.readOnly = true
	return s
}

// SHA is the name by which the cluster knows the script.
func (s Script) SHA() string { return s.sha }

// Eval runs a script exactly once, and sends its source only if the cluster lacks it.
// The reply is as for [Client.Call]. An error has the code COMMAND_FAILED, and matches
// [ErrResultLost] if the script had written before it.
func (c *Client) Eval(ctx context.Context, script Script, keys []string, args ...string) (any, error) {
	return c.eval(ctx, script, keys, args).reply(true)
}

// EvalBytes is like [Client.Eval], with the reply of [Client.CallBytes].
func (c *Client) EvalBytes(ctx context.Context, script Script, keys []string, args ...string) (any, error) {
	return c.eval(ctx, script, keys, args).reply(false)
}

func (c *Client) eval(ctx context.Context, script Script, keys, args []string) *call {
	ctx, cancel := c.bounded(ctx)
	defer cancel()
	run := func(name, body string) *call {
		command := byte(cmdCall)
		if script.readOnly {
			name, command = name+"_RO", cmdReadCall
		}
		it := wordsCall(c.database, slices.Concat([]string{name, body, strconv.Itoa(len(keys))}, keys, args))
		if it.operation, it.command, it.keyHash = "eval", command, (keyHash{}); len(keys) > 0 {
			it.keyHash = hashKey(keys[0])
		}
		return c.call(ctx, it)
	}
	it := run("EVALSHA", script.sha)
	// A script may give this error itself, after a write.
	if it.err == nil && it.answer.revision == 0 && bytes.HasPrefix(it.answer.value, []byte("-NOSCRIPT")) {
		return run("EVAL", script.source)
	}
	return it
}
