package kerberos

import (
	"bytes"
	"slices"
	"strings"

	"github.com/jcmturner/gokrb5/v8/keytab"
	"github.com/jcmturner/gokrb5/v8/types"

	"lockstep/internal/base/input"
)

const maxKeytabBytes = 4 << 20

// keys are a principal's keys of one version.
type keys struct {
	version uint32
	byType  map[int32]types.EncryptionKey
}

// readKeys returns the newest keys of a principal. The version decides, since some tools write no timestamps.
func readKeys(file string, of principal) (keys, error) {
	table, err := readKeytab(file)
	if err != nil {
		return keys{}, err
	}
	var newest keys
	var others []string
	for _, e := range table.Entries {
		switch name := e.Principal.String(); {
		case name != of.String():
			others = append(others, name)
		case newest.byType == nil || e.KVNO > newest.version:
			newest = keys{e.KVNO, map[int32]types.EncryptionKey{e.Key.KeyType: e.Key}}
		case e.KVNO == newest.version:
			newest.byType[e.Key.KeyType] = e.Key
		}
	}
	if newest.byType == nil {
		slices.Sort(others)
		return keys{}, errorf(PartKeytab, "the keytab %s has no key of %s, only of %.300q", file, of, strings.Join(slices.Compact(others), ", "))
	}
	return newest, nil
}

func readKeytab(file string) (*keytab.Keytab, error) {
	data, err := input.ReadRegular(file, maxKeytabBytes)
	switch table := keytab.New(); {
	case err != nil:
		return nil, errorf(PartKeytab, "read the keytab %s: %v", file, input.Cause(err))
	case bytes.HasPrefix(data, []byte("BQI")):
		return nil, errorf(PartKeytab, "the keytab %s is in base64, and must be decoded", file)
	case bytes.HasPrefix(data, []byte{5, 4}):
		return nil, errorf(PartKeytab, "%s is a ticket cache, and Lockstep needs a keytab, which ktutil or kadmin creates", file)
	case table.Unmarshal(data) != nil || len(table.Entries) == 0: // the library's error quotes the keys
		return nil, errorf(PartKeytab, "%s is not a keytab, or is empty or damaged", file)
	default:
		return table, nil
	}
}
