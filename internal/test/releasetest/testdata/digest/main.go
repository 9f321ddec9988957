// Command digest prints the digest of a configuration. It runs in the tree of the release.
package main

import (
	"encoding/json"
	"log"
	"os"

	"lockstep/config"
)

func main() {
	c, err := config.Load(config.Source{File: os.Args[1]})
	if err != nil {
		log.Fatal(err)
	}
	out := json.NewEncoder(os.Stdout)
	out.SetIndent("", " ")
	if err := out.Encode(c.Digest()); err != nil {
		log.Fatal(err)
	}
}
