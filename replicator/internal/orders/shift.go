package orders

import "lockstep/internal/model"

// Shifts reports whether a command leaves a lane with other offsets on the target than on the source. Its seal takes one offset.
func Shifts(o model.Order, p Snapshot) bool {
	if p.Src.Err != nil || p.Dst.Err != nil {
		return false
	}
	afterSeal := p.Dst.End + 1
	return o.Kind == model.OrderSkip && o.To != afterSeal ||
		o.Kind == model.OrderAccept && p.Src.Start != afterSeal ||
		o.Kind == model.OrderRebuild && p.Dst.End > 0 && p.Src.Start < afterSeal
}
