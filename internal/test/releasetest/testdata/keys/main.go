// Command keys prints the configuration keys of the module that it is run in, and the values of those that have a fixed set.
package main

import (
	"fmt"

	"lockstep/config"
)

func main() {
	for _, k := range config.Keys() {
		fmt.Println("key", k.Path)
		for _, v := range k.Values {
			fmt.Println("key", k.Path, v)
		}
	}
}
