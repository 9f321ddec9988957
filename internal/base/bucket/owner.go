package bucket

import (
	"fmt"
	"os"
	"syscall"
)

// Only its owner can read a new file. So one that root adds to a service's store would stop the service, unless it is given away.

type owner struct{ user, group int }

// ownerOf returns root for a file that is absent.
func ownerOf(name string) owner {
	var info syscall.Stat_t
	if err := syscall.Stat(name, &info); err != nil {
		return owner{}
	}
	return owner{int(info.Uid), int(info.Gid)}
}

// ownerIn returns who gets the new entries of a directory: its owner. The store's own directory can be a shared one, such as the root
// of a volume, so there the user who first probed it comes first.
func (d directory) ownerIn(dir string) owner {
	if first := ownerOf(d.path(probeFolder)); dir == d.root && first.user != 0 {
		return first
	}
	return ownerOf(dir)
}

// giveTo gives a new file or directory to another user than root, if this process may. Otherwise it stays as it is.
func giveTo(to owner, f *os.File) {
	if to.user == 0 || to.user == os.Geteuid() {
		return
	}
	if f.Chown(to.user, to.group) != nil {
		return
	}
	again, err := os.Open(f.Name())
	if err != nil { // a container's root may be allowed to give files away, and not to open those of others
		_ = f.Chown(os.Geteuid(), os.Getegid())
		return
	}
	_ = again.Close()
}

// CheckOwner fails if a directory store belongs to another user, and this process is not root. That user cannot read what it adds.
func (b *Bucket) CheckOwner() error {
	d, ok := b.backend.(directory)
	if !ok {
		return nil
	}
	if user, self := d.ownerIn(d.root).user, os.Geteuid(); user != 0 && self != 0 && user != self {
		return fmt.Errorf("%s belongs to user %d, and this is user %d", b, user, self)
	}
	return nil
}
