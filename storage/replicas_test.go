package storage_test

import (
	"errors"
	"os"
	"reflect"
	"strings"
	"testing"

	"github.com/millrace-io/millrace/internal/testing/must"
	"github.com/millrace-io/millrace/storage"
	"github.com/millrace-io/millrace/storage/vfs"
)

func TestReplicasAreKeptInTheirFormat(t *testing.T) {
	const golden, path = "testdata/replicas-1.json", dir + "/replicas.json"
	m := vfs.NewMem()
	f, err := storage.Open(m, dir, options("n1"))
	must.OK(t, err)
	defer f.Close()
	kept := storage.Replicas{Has: []uint32{0, 4, 9}, Drops: []uint32{2}, Arranged: true}
	must.OK(t, f.SaveReplicas(kept))
	if *update {
		must.OK(t, os.WriteFile(golden, []byte(get(t, m, path)), 0o644))
	}
	want, err := os.ReadFile(golden)
	must.OK(t, err)
	if got, err := f.Replicas(); err != nil || !reflect.DeepEqual(got, kept) || get(t, m, path) != string(want) {
		t.Errorf("%+v, %v, from %s", got, err, get(t, m, path))
	}
	for text, kind := range map[string]error{
		strings.Replace(string(want), "4,", "", 1):                   storage.ErrDamaged,
		string(want[:20]):                                            storage.ErrDamaged,
		strings.Replace(string(want), `"format":1`, `"format":2`, 1): storage.ErrNewerFormat,
	} {
		put(t, m, path, text)
		if _, err := f.Replicas(); !errors.Is(err, kind) {
			t.Errorf("%s: %v, want %v", text, err, kind)
		}
	}
}
