// Copy this file into your package. It starts one broker for all tests, and needs `samsa` on the PATH.
package orders

import (
	"bytes"
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"log"
	"net/http"
	"os"
	"os/exec"
	"strconv"
	"testing"
)

// Broker holds the addresses that Samsa prints when it is ready.
type Broker struct {
	BootstrapServers string
	ControlURL       string
}

// Fields is the JSON body of a control request.
type Fields map[string]any

var broker Broker

func TestMain(m *testing.M) {
	executable := cmp.Or(os.Getenv("SAMSA_EXECUTABLE"), "samsa")
	// With --parent-pid, Samsa exits even if the tests panic or are killed.
	samsa := exec.Command(executable, "start", "--test", "--parent-pid", strconv.Itoa(os.Getpid()))
	samsa.Stderr = os.Stderr
	stdout, err := samsa.StdoutPipe()
	if err == nil {
		err = samsa.Start()
	}
	if err == nil {
		err = json.NewDecoder(stdout).Decode(&broker)
	}
	if err != nil {
		log.Fatalf("cannot start %s: %v", executable, err)
	}
	m.Run()
	if broker.post("/shutdown", Fields{}, nil) == nil {
		samsa.Wait()
	}
}

// Samsa returns the broker, which is emptied after the test. Tests that use it must not call t.Parallel.
func Samsa(t *testing.T) Broker {
	t.Cleanup(func() {
		// This fails if a fault has never fired.
		if err := broker.post("/reset", Fields{}, nil); err != nil {
			t.Error(err)
		}
	})
	return broker
}

// Post calls a control route, and decodes its response into result unless that is nil.
func (b Broker) Post(t *testing.T, path string, fields Fields, result any) {
	t.Helper()
	if err := b.post(path, fields, result); err != nil {
		t.Fatal(err)
	}
}

func (b Broker) post(path string, fields Fields, result any) error {
	body, err := json.Marshal(fields)
	if err != nil {
		return err
	}
	response, err := http.Post(b.ControlURL+path, "application/json", bytes.NewReader(body))
	if err != nil {
		return err
	}
	defer response.Body.Close()
	if response.StatusCode >= 400 {
		var problem struct{ Detail string }
		err := json.NewDecoder(response.Body).Decode(&problem)
		return errors.Join(fmt.Errorf("POST %s: %s", path, problem.Detail), err)
	}
	if result == nil {
		return nil
	}
	return json.NewDecoder(response.Body).Decode(result)
}
