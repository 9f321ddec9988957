package model

const StateCopying = "copying"

type Counts struct {
	Total int `json:"total,omitempty"`
}
