package phrase

import (
	"fmt"
	"runtime"
)

// Panic describes a recovered value for the log. Only the runtime's own errors are quoted: a library that panics while it
// reads a record may put the record's content into the value.
func Panic(recovered any) string {
	if err, ok := recovered.(runtime.Error); ok {
		return err.Error()
	}
	return fmt.Sprintf("a panic with a value of type %T", recovered)
}
