package passphrase

import (
	standard "crypto/pbkdf2"
	"fmt"
	"hash"
	"os"
	"path/filepath"
)

// keyCache keeps the key for the empty passphrase, which is no secret. Without it, each command would need up to a
// second to derive the key again.
type keyCache struct{}

// compileCli.ts removes the import of this name from kdf.go.
var pbkdf2 keyCache

// Key derives a key from a password.
func (keyCache) Key(h func() hash.Hash, password string, salt []byte, iter, keyLen int) ([]byte, error) {
	file := ""
	if program, err := os.Executable(); err == nil && password == "" {
		name := fmt.Sprintf("%x-%d-%d", salt, iter, h().Size())
		file = filepath.Join(filepath.Dir(program), "keys", name)
		if key, err := os.ReadFile(file); err == nil && len(key) == keyLen {
			return key, nil
		}
	}
	key, err := standard.Key(h, password, salt, iter, keyLen)
	if err == nil && file != "" {
		keep(file, key)
	}
	return key, err
}

// keep writes the file atomically, because other commands can read it at any time. A failure only makes them slower.
func keep(file string, key []byte) {
	unfinished := fmt.Sprintf("%s.%d", file, os.Getpid())
	if os.MkdirAll(filepath.Dir(file), 0o700) == nil && os.WriteFile(unfinished, key, 0o600) == nil {
		_ = os.Rename(unfinished, file)
	}
}
