package api

import "lockstep/internal/model"

const prefix = "/api/v1"

var route, metric = "GET " + prefix + "/status", "lockstep_groups"

type Link struct {
	Name  string          `json:"name"`
	Lanes []*model.Counts `json:"lanes"`
}
