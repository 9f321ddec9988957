package orders

import "lockstep/internal/model"

// Shifts reports whether a command leaves a lane with other offsets on the target than on the source. Its seal takes one offset,
// and the lane can fill so many more with markers.
func Shifts(o model.Order, p Snapshot, markers int64) bool {
	if p.Src.Err != nil || p.Dst.Err != nil {
		return false
	}
	afterSeal := p.Dst.End + 1
	differs := func(src int64) bool { return src < afterSeal || src > afterSeal+markers }
	return o.Kind == model.OrderSkip && differs(o.To) ||
		o.Kind == model.OrderAccept && differs(p.Src.Start) ||
		o.Kind == model.OrderRebuild && p.Dst.End > 0 && p.Src.Start < afterSeal
}
