// Package kafkatest starts real Kafka brokers for tests. It runs the command
// that the environment variable MOLDAU names, or else moldau from the PATH.
package kafkatest

import (
	"bufio"
	"bytes"
	"fmt"
	"os"
	"os/exec"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"
)

const startTimeout = time.Minute

// An Option changes what Start and New start.
type Option struct{ argument string }

// Brokers asks for a cluster of n brokers instead of one.
func Brokers(n int) Option { return Option{fmt.Sprintf("--brokers=%d", n)} }

// Setting sets a broker setting, such as "num.partitions".
func Setting(name string, value any) Option {
	return Option{fmt.Sprintf("--override=%s=%v", name, value)}
}

// Kafka is a broker or cluster. It runs until Stop or the exit of this process.
type Kafka struct {
	BootstrapServers string   // "host:port", with commas between several
	Brokers          []string // the same addresses as a list

	cmd  *exec.Cmd
	log  bytes.Buffer // may be read only after Stop
	once sync.Once
	err  error
}

// Start starts an empty broker that is stopped when the test ends.
func Start(t testing.TB, options ...Option) *Kafka {
	t.Helper()
	k, err := New(options...)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		if err := k.Stop(); err != nil {
			t.Error(err)
		} else if k.log.Len() > 0 {
			t.Log(k.log.String())
		}
	})
	return k
}

// New starts an empty broker that the caller stops, for example in TestMain.
func New(options ...Option) (*Kafka, error) {
	command := os.Getenv("MOLDAU")
	if command == "" {
		command = "moldau"
	}
	k := &Kafka{cmd: exec.Command(command, "server", "--ephemeral")}
	for _, option := range options {
		k.cmd.Args = append(k.cmd.Args, option.argument)
	}
	k.cmd.Stderr = &k.log
	out, err := k.cmd.StdoutPipe()
	if err == nil {
		err = k.cmd.Start()
	}
	if err != nil {
		return nil, fmt.Errorf("cannot run moldau; put it on the PATH or set MOLDAU to its path: %w", err)
	}
	timer := time.AfterFunc(startTimeout, func() { _ = k.cmd.Process.Kill() })
	line, err := bufio.NewReader(out).ReadString('\n')
	if inTime := timer.Stop(); !inTime || err != nil {
		_ = k.Stop()
		if !inTime {
			fmt.Fprintf(&k.log, "timed out after %v", startTimeout)
		}
		return nil, fmt.Errorf("the broker did not start (%v): %s", k.cmd.ProcessState, strings.TrimSpace(k.log.String()))
	}
	k.BootstrapServers = strings.TrimSpace(line)
	k.Brokers = strings.Split(k.BootstrapServers, ",")
	return k, nil
}

// Stop stops the brokers and removes their data. It returns an error if a
// broker had failed. It may be called more than once.
func (k *Kafka) Stop() error {
	k.once.Do(func() {
		_ = k.cmd.Process.Signal(syscall.SIGTERM) // it may have exited already
		if err := k.cmd.Wait(); err != nil {
			k.err = fmt.Errorf("the broker failed (%w): %s", err, strings.TrimSpace(k.log.String()))
		}
	})
	return k.err
}
