package model

// Description explains a kind of finding, or a check of a drill, in the manual. Its texts are Markdown, with links relative to docs.
type Description struct {
	// Kinds are the codes that share the description.
	Kinds []string
	// Level is the highest that the finding can have. A check has none.
	Level   Level
	Meaning string
	// Action is what an operator does about it.
	Action string
}
