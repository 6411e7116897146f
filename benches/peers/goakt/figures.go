package main

import (
	"runtime"
	"slices"
	"time"
)

// figures holds the results of a workload. Unmeasured fields are omitted.
type figures struct {
	PerSecond     float64 `json:"per_second,omitempty"`
	P50           float64 `json:"p50_ns,omitempty"`
	P99           float64 `json:"p99_ns,omitempty"`
	BytesPerActor float64 `json:"bytes_per_actor,omitempty"`
}

func perSecond(operations int, took time.Duration) float64 {
	return float64(operations) / took.Seconds()
}

// percentiles returns the median and the 99th percentile by nearest rank.
func percentiles(times []time.Duration) (p50, p99 float64) {
	slices.Sort(times)
	at := func(percent int) float64 { return float64(times[(len(times)*percent+99)/100-1]) }
	return at(50), at(99)
}

// fill increases the operation count, in multiples of unit, until a run takes about the wanted
// time. It returns that run's operations per second.
//
// The count is estimated from the fastest run so far, so a small run that was delayed is ignored
// unless it took many times the wanted time. The first run is a warmup.
func fill(wanted time.Duration, unit int, run func(operations int) time.Duration) float64 {
	units := max(1, 1000/unit)
	enough := 0.0
	for warm := false; ; warm = true {
		// Exclude the garbage of earlier runs from the measurement.
		runtime.GC()
		took := max(1, run(units*unit))
		enough = max(enough, float64(units)*wanted.Seconds()/took.Seconds())
		if warm && (float64(units)*2 >= enough || took >= wanted*4) {
			return perSecond(units*unit, took)
		}
		units = max(1, min(int(enough), units*32))
	}
}
