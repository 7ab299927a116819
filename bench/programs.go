//go:build linux

package main

import (
	"errors"
	"fmt"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
)

// errNotInstalled indicates that a case requires a program that is not installed.
var errNotInstalled = errors.New("not installed")

// bullMQ runs n jobs through a BullMQ worker, and returns the jobs per second.
func (j *job) bullMQ(n int) ([]float64, error) {
	out, err := j.nodeProgram("bullmq-speed.mjs", n)
	if err != nil {
		return nil, err
	}
	speed, err := strconv.ParseFloat(strings.TrimSpace(out), 64)
	return []float64{speed}, err
}

// jobMemory returns the memory per waiting BullMQ job.
func (j *job) jobMemory(n int) ([]float64, error) {
	return j.memory(n, func() error {
		_, err := j.nodeProgram("bullmq-waiting.mjs", n)
		return err
	})
}

// nodeProgram runs a program of integration/clients/programs for n jobs, and returns its output.
func (j *job) nodeProgram(name string, n int) (string, error) {
	dir, err := j.bench.nodePrograms()
	if err != nil {
		return "", err
	}
	host, port, err := net.SplitHostPort(j.addr)
	if err != nil {
		return "", err
	}
	cmd := exec.Command("node", name, strconv.Itoa(n), host, port)
	cmd.Dir, cmd.Stderr = dir, os.Stderr
	out, err := cmd.Output()
	if err != nil {
		return "", fmt.Errorf("%s: %w", name, err)
	}
	return string(out), nil
}

// nodePrograms returns a directory with the programs of integration/clients/programs and their dependencies.
func (b *bench) nodePrograms() (string, error) {
	dir := filepath.Join(b.dir, "programs")
	if _, err := os.Stat(dir); err == nil {
		return dir, nil
	}
	for _, program := range []string{"node", "npm"} {
		if findProgram(program) == "" {
			return "", fmt.Errorf("%s is %w", program, errNotInstalled)
		}
	}
	module, err := moduleDir()
	if err != nil {
		return "", err
	}
	if err := os.CopyFS(dir, os.DirFS(filepath.Join(module, "integration/clients/programs"))); err != nil {
		return "", err
	}
	cmd := exec.Command("npm", "ci", "--no-audit", "--no-fund", "--prefer-offline", "--ignore-scripts")
	cmd.Dir = dir
	if out, err := cmd.CombinedOutput(); err != nil {
		return "", fmt.Errorf("npm ci: %w: %s", err, out)
	}
	return dir, nil
}

// moduleDir returns the root of the checkout.
func moduleDir() (string, error) {
	dir, err := exec.Command("go", "list", "-m", "-f", "{{.Dir}}", "github.com/millrace-io/millrace").Output()
	if err != nil {
		return "", fmt.Errorf("go list: %w", err)
	}
	return strings.TrimSpace(string(dir)), nil
}
