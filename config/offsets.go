package config

// PreservesOffsets reports whether records are to have their source offsets on the target.
func (l Link) PreservesOffsets() bool { return l.Offsets == "preserve" }
