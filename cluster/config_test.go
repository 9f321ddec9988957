package cluster

import (
	"slices"
	"testing"

	"github.com/google/go-cmp/cmp"
)

//lockstep:race
func TestView_Agreed(t *testing.T) {
	t.Parallel()
	a, b := map[string]string{"links[0].topics": "1"}, map[string]string{"links[0].topics": "2"}
	tests := map[string]struct {
		inForce map[string]string
		files   []map[string]string // of the living members n1, n2, …; each works by its file unless works says otherwise
		works   []map[string]string
		want    map[string]string
	}{
		"a new cluster takes what most have":                    {nil, []map[string]string{b, a, a}, nil, a},
		"of two that differ, the leader's":                      {nil, []map[string]string{a, b}, nil, a},
		"nothing changes":                                       {a, []map[string]string{a, a, a}, nil, nil},
		"one was started with another file":                     {a, []map[string]string{b, a, a}, nil, nil},
		"two were: the third still works by the old one":        {a, []map[string]string{b, b, a}, nil, nil},
		"all have the new one":                                  {a, []map[string]string{b, b, b}, nil, b},
		"all files were changed while they work by the old one": {a, []map[string]string{b, b, b}, []map[string]string{a, a, a}, b},
		"one file of three was changed":                         {a, []map[string]string{b, a, a}, []map[string]string{a, a, a}, nil},
		"who had the old one is gone":                           {a, []map[string]string{b, b}, nil, b},
		"changed in different ways, while one works by the old": {a, []map[string]string{b, {"x": "3"}}, []map[string]string{a, b}, nil},
		"nobody lives":                                          {a, nil, nil, nil},
	}
	for name, tt := range tests {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			v := &View{Config: tt.inForce, Members: map[string]Member{}}
			var ids []string
			for i, f := range tt.files {
				id := string(rune('1' + i))
				m := Member{ID: id, File: f, Config: f}
				if tt.works != nil {
					m.Config = tt.works[i]
				}
				v.Members[id], ids = m, append(ids, id)
			}
			if diff := cmp.Diff(tt.want, v.nextConfig(ids, "1")); diff != "" {
				t.Errorf("-want +got:\n%s", diff)
			}
		})
	}
}

func TestView_Conflict(t *testing.T) {
	t.Parallel()
	v := &View{Config: map[string]string{"a": "1", "b": "2", "c": "3"}}
	if got := v.Conflict(Member{File: map[string]string{"a": "1", "b": "9", "d": "4"}}); !slices.Equal(got, []string{"b", "c", "d"}) {
		t.Errorf("conflict in %v", got)
	}
	if got := v.Conflict(Member{File: v.Config}); got != nil {
		t.Errorf("conflict in %v", got)
	}
}
