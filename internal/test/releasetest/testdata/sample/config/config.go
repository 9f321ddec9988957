package config

type Key struct {
	Path   string
	Values []string
}

func Keys() []Key {
	return []Key{{Path: "log.level"}, {Path: "log.format", Values: []string{"text", "json"}}}
}
