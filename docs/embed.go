// Package docs embeds the manual, so that the binary can show it.
package docs

import "embed"

// Files holds the pages, and the pictures and examples that they refer to.
//
//go:embed *.md *.png *.svg runbooks
var Files embed.FS
